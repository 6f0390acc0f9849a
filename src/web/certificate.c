#include "web/certificate.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/ca.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "base/file.h"
#include "daemon/control/verbs.h"
#include "web/address.h"
#include "web/supplied.h"

#define NODE_FILE "/etc/holdfast/node"

static const char *openssl_says(void)
{
    const char *reason = ERR_reason_error_string(ERR_get_error());
    ERR_clear_error();
    return reason ? reason : "not PEM";
}

static bool can_read(const char *path, struct hf_error *error)
{
    if (access(path, R_OK) == 0)
        return true;
    if (errno == EACCES)
        hf_error_set(error,
                     "the user " HF_ROLES_WEB_USER " cannot read %s. Run chgrp " HF_ROLES_WEB_USER
                     " and chmod g+r on the file, and keep it in a directory that this user can "
                     "access, such as /etc/holdfast",
                     path);
    else
        hf_error_set(error, "cannot read %s: %s", path, strerror(errno));
    return false;
}

/* Nobody is there to type one. */
static int no_passphrase(char *room, int size, int writing, void *asked)
{
    (void)room, (void)size, (void)writing;
    *(bool *)asked = true;
    return -1;
}

static EVP_PKEY *read_key(const char *path, bool stated, struct hf_error *error)
{
    bool locked = false;
    FILE *file = fopen(path, "re");
    EVP_PKEY *key = file ? PEM_read_PrivateKey(file, NULL, no_passphrase, &locked) : NULL;
    if (file)
        (void)fclose(file);
    if (!key)
        hf_error_set(
            error, "%s %s", path,
            locked   ? "is protected by a passphrase; remove the passphrase with `openssl pkey`"
            : stated ? "is not a PEM private key; convert it with `openssl pkey`"
                     : "contains no private key; set `key` to the key file in " HF_WEB_SETTINGS);
    return key;
}

static bool load(SSL_CTX *tls, const char *certificate, const char *key_path,
                 struct hf_error *error)
{
    if (!can_read(certificate, error) || !can_read(key_path, error))
        return false;
    if (SSL_CTX_use_certificate_chain_file(tls, certificate) != 1) {
        hf_error_set(error, "%s is not a PEM certificate (%s); convert it with `openssl x509`",
                     certificate, openssl_says());
        return false;
    }
    EVP_PKEY *key = read_key(key_path, key_path != certificate, error);
    bool fits = key && SSL_CTX_use_PrivateKey(tls, key) == 1 && SSL_CTX_check_private_key(tls) == 1;
    if (key && !fits)
        hf_error_set(error,
                     "the key %s does not match the first certificate in %s; the node's "
                     "certificate must come before the CA certificates",
                     key_path, certificate);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return fits;
}

static SSL_CTX *new_context(struct hf_error *error)
{
    SSL_CTX *tls = SSL_CTX_new(TLS_server_method());
    if (!tls) {
        hf_error_set(error, "cannot initialize TLS: %s", openssl_says());
        return NULL;
    }
    (void)SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION);
    (void)SSL_CTX_set_options(tls, SSL_OP_NO_RENEGOTIATION);
#ifdef SSL_OP_IGNORE_UNEXPECTED_EOF /* OpenSSL 1.1 always ignores it */
    (void)SSL_CTX_set_options(tls, SSL_OP_IGNORE_UNEXPECTED_EOF);
#endif
    (void)SSL_CTX_set_mode(tls, SSL_MODE_RELEASE_BUFFERS);
    (void)SSL_CTX_set_session_cache_mode(tls, SSL_SESS_CACHE_OFF);
    return tls;
}

SSL_CTX *hf_web_tls_load(const char *certificate, const char *key, struct hf_error *error)
{
    SSL_CTX *tls = new_context(error);
    if (!tls || load(tls, certificate, key, error))
        return tls;
    SSL_CTX_free(tls);
    return NULL;
}

/* ---- Its own ---- */

/* A node file has lines such as "name: db1". */
static void node_value(const char *key, char *ret, size_t room)
{
    char text[1024] = "\n";
    (void)hf_file_text(NODE_FILE, text + 1, sizeof(text) - 1);
    const char *line = strstr(text, key);
    const char *value = line ? line + strlen(key) : "";
    (void)snprintf(ret, room, "%.*s", (int)strcspn(value, "\n"), value);
}

/* Before it has a cluster, a node goes by its host name. */
static void find_node(char *ret, size_t room)
{
    node_value("\nname: ", ret, room);
    if (!ret[0] && gethostname(ret, room - 1) == 0)
        ret[strcspn(ret, ".")] = '\0';
}

/* The host that the settings name for this node; "" = none. */
static struct hf_web_url stated_host(const json_t *name)
{
    char node[HOST_NAME_MAX + 1] = "";
    struct hf_web_url host = {""};
    find_node(node, sizeof(node));
    json_t *announced = json_pack("{s:O?}", "name", name);
    struct hf_web_url url = hf_web_url(announced, node, "");
    json_decref(announced);
    (void)sscanf(url.text, "https://%255[^:[]", host.text);
    return host;
}

static bool is_for(const SSL_CTX *tls, const char *host)
{
    return hf_certificate_covers(SSL_CTX_get0_certificate(tls), host);
}

static void add_addresses(struct hf_strbuf *names)
{
    struct ifaddrs *all = NULL;
    char text[NI_MAXHOST];
    (void)getifaddrs(&all);
    for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
        int family = one->ifa_addr ? one->ifa_addr->sa_family : AF_UNSPEC;
        socklen_t size =
            family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
        if ((family == AF_INET || family == AF_INET6) &&
            getnameinfo(one->ifa_addr, size, text, sizeof(text), NULL, 0, NI_NUMERICHOST) == 0 &&
            !strchr(text, '%'))
            hf_strbuf_addf(names, ",%s", text);
    }
    freeifaddrs(all);
}

void hf_web_find_names(const struct hf_web_settings *settings, struct hf_web_names *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP addresses;
    char public_address[64];
    char private_address[64];
    *ret = (struct hf_web_names){0};
    hf_strbuf_init(&addresses);
    if (gethostname(ret->host, sizeof(ret->host) - 1) < 0 || !hf_web_is_host(ret->host))
        hf_cut(ret->host, sizeof(ret->host), "localhost");
    hf_cut(ret->configured, sizeof(ret->configured), "%s", stated_host(settings->name).text);
    node_value("\npublic: ", public_address, sizeof(public_address));
    node_value("\nprivate: ", private_address, sizeof(private_address));
    hf_cut(ret->required, sizeof(ret->required), "localhost,%s,%s,%s,%s,%s", ret->host,
           ret->configured, settings->public_name, public_address, private_address);
    add_addresses(&addresses);
    hf_cut(ret->all, sizeof(ret->all), "%s%s", ret->required,
           addresses.length < sizeof(ret->all) - sizeof(ret->required) ? addresses.data : "");
}

struct path {
    char text[PATH_MAX];
};

static struct path own_file(const char *state, bool key)
{
    struct path path = {""};
    hf_cut(path.text, sizeof(path.text), "%s/%s.pem", state, key ? "key" : "certificate");
    return path;
}

void hf_web_own_read(const char *state, struct hf_web_own *ret, struct hf_strbuf *text)
{
    *ret = (struct hf_web_own){.lock = open(state, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    (void)flock(ret->lock, LOCK_EX);
    (void)hf_pem_read_file(own_file(state, true).text, text);
    ret->key = hf_pem_key(text->data);
    ret->new_key = !ret->key;
    if (ret->new_key)
        ret->key = hf_key_generate();
    hf_strbuf_clear(text);
    (void)hf_pem_read_file(own_file(state, false).text, text);
    hf_x509_list *all = hf_pem_certificates(text->data);
    if (sk_X509_num(all) > 0 && ret->key &&
        X509_check_private_key(sk_X509_value(all, 0), ret->key) == 1)
        ret->certificate = sk_X509_shift(all);
    hf_x509_list_free(all);
    ERR_clear_error();
}

int hf_web_own_store(const char *state, const struct hf_web_own *own, const struct hf_strbuf *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP key;
    hf_strbuf_init(&key);
    hf_pem_add_key(own->key, &key);
    int r = hf_strbuf_ok(&key) && hf_strbuf_ok(text) ? 0 : -EIO;
    if (r == 0 && own->new_key)
        r = hf_durable_file_write(own_file(state, true).text, key.data, key.length, 0600);
    return r < 0
               ? r
               : hf_durable_file_write(own_file(state, false).text, text->data, text->length, 0644);
}

void hf_web_own_release(struct hf_web_own *own)
{
    EVP_PKEY_free(own->key);
    X509_free(own->certificate);
    if (own->lock >= 0)
        (void)close(own->lock);
}

/* An issued certificate is kept in any case, because holdfastd replaces it. */
static bool keeps(X509 *certificate, const struct hf_web_names *names)
{
    return X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(certificate)) ||
           (X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0 &&
            hf_certificate_expiry_ms(certificate) > hf_wall_ms() + HF_WEB_RENEW_MS &&
            hf_certificate_covers(certificate, names->configured));
}

static bool sign_own(SSL_CTX *tls, const struct hf_web_own *own, const struct hf_web_names *names,
                     const char *state, struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    X509 *certificate =
        hf_certificate_create(&(struct hf_certificate_order){.organization = HF_WEB_PROVISIONAL,
                                                             .common_name = names->host,
                                                             .names = names->all,
                                                             .lifetime_ms = HF_WEB_LIFETIME_MS,
                                                             .key = own->key});
    bool made = certificate && SSL_CTX_use_cert_and_key(tls, certificate, own->key, NULL, 1) == 1;
    hf_pem_add_certificate(certificate, &text);
    int r = made ? hf_web_own_store(state, own, &text) : 0;
    if (!made)
        hf_error_set(error, "cannot create a self-signed certificate: %s", openssl_says());
    else if (r < 0)
        hf_error_set(error,
                     "cannot save the certificate in %s: %s; the next start will create a new one",
                     state, strerror(-r));
    else
        hf_error_set(error, "created the self-signed certificate %s", own_file(state, false).text);
    X509_free(certificate);
    return made;
}

static bool use_own(SSL_CTX *tls, const struct hf_web_settings *settings, const char *state,
                    struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_web_names names;
    struct hf_web_own own;
    hf_strbuf_init(&text);
    hf_web_find_names(settings, &names);
    hf_web_own_read(state, &own, &text);
    bool ok = (own.certificate && keeps(own.certificate, &names) &&
               load(tls, own_file(state, false).text, own_file(state, true).text, NULL)) ||
              sign_own(tls, &own, &names, state, error);
    hf_web_own_release(&own);
    return ok;
}

uint64_t hf_web_tls_files(const struct hf_web_settings *settings, const char *state)
{
    struct path own = own_file(state, false);
    return hf_file_changes((const char *const[]){
        settings->certificate[0] ? settings->certificate : own.text, settings->key, NULL});
}

static SSL_CTX *use_supplied(const struct hf_web_settings *settings, const char *state,
                             bool *ret_rejected, struct hf_error *error)
{
    SSL_CTX *tls = hf_web_supplied(settings, state, error);
    *ret_rejected = error->text[0] != '\0';
    if (*ret_rejected)
        return tls;
    int r = hf_web_supplied_keep(tls, settings, state);
    if (r < 0)
        hf_error_set(error, "cannot save a copy of the certificate in %s: %s", state, strerror(-r));
    else if (!is_for(tls, stated_host(settings->name).text))
        hf_error_set(error, "certificate %s is not valid for %s; browsers will reject it",
                     settings->certificate, stated_host(settings->name).text);
    return tls;
}

SSL_CTX *hf_web_tls(const struct hf_web_settings *settings, const char *state, bool *ret_rejected,
                    struct hf_error *error)
{
    *ret_rejected = false;
    if (settings->certificate[0])
        return use_supplied(settings, state, ret_rejected, error);
    (void)hf_web_supplied_keep(NULL, settings, state);
    SSL_CTX *tls = new_context(error);
    if (!tls || use_own(tls, settings, state, error))
        return tls;
    SSL_CTX_free(tls);
    return NULL;
}

void hf_web_fingerprint(const SSL_CTX *tls, struct hf_strbuf *out)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned length = 0;
    (void)X509_digest(SSL_CTX_get0_certificate(tls), EVP_sha256(), digest, &length);
    for (unsigned i = 0; i < length; i++)
        hf_strbuf_addf(out, "%s%02X", i ? ":" : "", digest[i]);
}

bool hf_web_is_provisional(const X509 *certificate)
{
    char organization[64] = "";
    (void)X509_NAME_get_text_by_NID(X509_get_issuer_name(certificate), NID_organizationName,
                                    organization, sizeof(organization));
    return strcmp(organization, HF_WEB_PROVISIONAL) == 0;
}

int64_t hf_web_certificate_ends(const SSL_CTX *tls)
{
    return (int64_t)(hf_certificate_expiry_ms(SSL_CTX_get0_certificate(tls)) / 1000);
}
