# For RHEL 9 and later and SLES 16. `make rpm` fills in the version.
# The spec uses only macros of rpm itself, so the same commands and scriptlets run on every distribution.

# Holdfast is not tested with link-time optimization.
%global _lto_cflags %{nil}
%{!?_unitdir:%global _unitdir %{_prefix}/lib/systemd/system}
%{!?_sysusersdir:%global _sysusersdir %{_prefix}/lib/sysusers.d}

Name:           holdfast
Version:        @VERSION@
Release:        1%{?dist}
Summary:        High availability cluster manager for databases
License:        Apache-2.0
Group:          Applications/Databases
Source0:        %{name}-%{version}.tar.gz
ExclusiveArch:  x86_64 aarch64

BuildRequires:  findutils
BuildRequires:  freetds-devel
BuildRequires:  gcc
BuildRequires:  meson >= 0.56
BuildRequires:  python3 >= 3.9
BuildRequires:  pkgconfig(blkid)
BuildRequires:  pkgconfig(gnutls)
BuildRequires:  pkgconfig(jansson)
BuildRequires:  pkgconfig(libcfg)
BuildRequires:  pkgconfig(libcmap)
BuildRequires:  pkgconfig(libcpg) >= 3.1
BuildRequires:  pkgconfig(libcurl) >= 7.74
BuildRequires:  pkgconfig(libevent_core)
BuildRequires:  pkgconfig(libevent_extra)
BuildRequires:  pkgconfig(libevent_openssl)
BuildRequires:  pkgconfig(libmariadb)
BuildRequires:  pkgconfig(libmnl)
BuildRequires:  pkgconfig(libpq)
BuildRequires:  pkgconfig(libquorum)
BuildRequires:  pkgconfig(libsodium)
BuildRequires:  pkgconfig(libzstd)
BuildRequires:  pkgconfig(libuv)
BuildRequires:  pkgconfig(libvotequorum)
BuildRequires:  pkgconfig(libxml-2.0)
BuildRequires:  pkgconfig(openssl)
BuildRequires:  pkgconfig(sqlite3)
BuildRequires:  pkgconfig(yaml-0.1)

Requires:       corosync >= 3.1
Requires:       diffutils
Requires:       e2fsprogs
Requires:       gzip
Requires:       (iproute or iproute2)
Requires:       iputils
Requires:       logrotate
Requires:       systemd >= 246
Requires:       tar
Requires:       util-linux
Requires(post): systemd
Requires(preun): grep, sed, systemd
Requires(postun): systemd
Recommends:     bind-utils, ca-certificates, nftables, sg3_utils, xfsprogs
# FreeTDS is loaded at run time, for SQL Server.
Recommends:     libsybdb.so.5()(64bit)
Suggests:       age, corosync-qdevice, rclone, zstd

%description
Holdfast provides automatic failover for PostgreSQL, MariaDB, MySQL and SQL
Server. When a node fails, another node takes over its virtual IP address and
database server without losing a committed transaction. Corosync provides
membership and quorum.

%package guard
Summary:        Pauses or restarts application services during a database failover
Group:          Applications/Databases
Requires:       (dbus or dbus-1)
Requires:       systemd >= 246

%description guard
Install this package on application servers outside a Holdfast cluster. It
pauses the systemd services that depend on an unavailable database, and resumes
or restarts them when the database is back online.

%prep
%setup -q

%build
%set_build_flags
# The programs find their helpers in PREFIX/libexec on every distribution.
meson setup --buildtype=plain --prefix=%{_prefix} --sbindir=%{_sbindir} --mandir=%{_mandir} \
    -Dtests=false -Dsystemd_units=%{_unitdir} build
ninja -C build %{?_smp_mflags}

%install
DESTDIR=%{buildroot} meson install -C build --no-rebuild
rm -r %{buildroot}/etc/apt %{buildroot}/etc/needrestart
echo 'g holdfast -' >>%{buildroot}%{_sysusersdir}/holdfast.conf
install -d %{buildroot}/etc/holdfast %{buildroot}/etc/holdfast-guard %{buildroot}/var/lib/holdfast %{buildroot}/var/log/holdfast
cp -alf %{buildroot}%{_datadir}/holdfast/console/. %{buildroot}%{_datadir}/cockpit/holdfast
install -D -m 644 debian/holdfast.logrotate %{buildroot}/etc/logrotate.d/holdfast
sed -i 's/su root adm/su root root/' %{buildroot}/etc/logrotate.d/holdfast

# Removal uses Debian's scripts. rpm has no purge, so the administrator runs that one.
install -m 755 debian/holdfast.postrm %{buildroot}%{_prefix}/libexec/holdfast/cleanup
sed '/^#/d; s/%%/&&/g' debian/holdfast.prerm >holdfast.preun
echo 'systemctl --no-reload --quiet disable holdfastd.service holdfast-web.service || :' >>holdfast.preun

# The main package takes all that Meson installs, except the guard. Man pages are compressed later.
(cd %{buildroot} && find usr ! -name 'holdfast-guard*' \( ! -type d -printf '/%%p\n' -o \
    \( -path '*/holdfast*' -o -name '*.service.d' \) -printf '%%%%dir /%%p\n' \)) |
    sed '\,^%{_mandir}/,s/$/*/' >holdfast.files

# `holdfast init` and `holdfast join` enable and start the daemon. Reloading firewalld would discard its runtime rules.
%post
systemd-sysusers %{_sysusersdir}/holdfast.conf
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
fi

%preun -f holdfast.preun
[ "$1" = 0 ] || exit 0
set -- remove

# Databases keep running during the restart. holdfast-patch.service may be running this upgrade and is left alone.
%postun
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
    [ "$1" = 0 ] || systemctl try-restart holdfastd.service holdfast-web.service || :
fi

%preun guard
if [ "$1" = 0 ]; then
    [ ! -d /run/systemd/system ] || systemctl stop holdfast-guard.service || :
    systemctl --no-reload --quiet disable holdfast-guard.service || :
fi

%postun guard
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
    [ "$1" = 0 ] || systemctl try-restart holdfast-guard.service || :
fi

%files -f holdfast.files
%license LICENSE
%doc README.md docs examples
%dir /etc/holdfast
%dir /var/log/holdfast
%config(noreplace) /etc/logrotate.d/holdfast
%dir %attr(0700,root,root) /var/lib/holdfast

%files guard
%license LICENSE
%doc examples/guard
%dir /etc/holdfast-guard
%{_sbindir}/holdfast-guard
%{_unitdir}/holdfast-guard.service
%{_mandir}/man8/holdfast-guard.8*

%changelog
* Fri Jan 01 2027 Holdfast developers <holdfast@localhost> - 0.4.0-1
- New version; see the release notes.

* Wed Dec 30 2026 Holdfast developers <holdfast@localhost> - 0.3.0-1
- New version; see the release notes.

* Mon Dec 28 2026 Holdfast developers <holdfast@localhost> - 0.2.0-1
- Add RPM packages.
