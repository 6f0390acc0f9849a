# The PostgreSQL module, for one major version. `make rpm` fills in the words between @ signs for each server whose
# development package is installed.

%global pkglibdir @PKGLIBDIR@

Name:           holdfast-postgresql-@MAJOR@
Version:        @VERSION@
Release:        1%{?dist}
Summary:        Protects cancelled commits and subscriptions of PostgreSQL @MAJOR@
License:        Apache-2.0
Group:          Applications/Databases
Source0:        holdfast-%{version}.tar.gz
ExclusiveArch:  x86_64 aarch64

BuildRequires:  gcc
BuildRequires:  make

%description
With this module, PostgreSQL reports success only after its synchronous
replicas have confirmed a commit, even if the client cancels the wait.
Holdfast loads the module when it starts a server that has replicas.

%prep
%setup -q -n holdfast-%{version}

%build
make -C postgresql PG_CONFIG=@PG_CONFIG@

%install
make -C postgresql PG_CONFIG=@PG_CONFIG@ DESTDIR=%{buildroot} install

%files
%license LICENSE
%{pkglibdir}/holdfast_commit.so

%changelog
* Fri Jan 01 2027 Holdfast developers <holdfast@localhost> - 0.4.0-1
- New version; see the release notes.

* Wed Dec 30 2026 Holdfast developers <holdfast@localhost> - 0.3.0-1
- Add the package.
