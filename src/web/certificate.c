#include "web/certificate.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/file.h"
#include "daemon/control/verbs.h"
#include "web/address.h"

#define NODE_FILE "/etc/holdfast/node"
#define DAY_S 86400L
#define LASTS_S (825 * DAY_S) /* the most that all browsers take */
#define RENEW_S (60 * DAY_S)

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

/* From now on, for so long. */
static bool is_valid(const SSL_CTX *tls, long seconds)
{
    const X509 *certificate = SSL_CTX_get0_certificate(tls);
    time_t then = time(NULL) + seconds;
    return X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0 &&
           X509_cmp_time(X509_get0_notAfter(certificate), &then) > 0;
}

/* ---- Its own ---- */

static void add_name(const char *host, struct hf_strbuf *names)
{
    size_t length = strcspn(host, ":");
    if (length > 0 && host[0] != '[')
        hf_strbuf_addf(names, ",%s:%.*s", strspn(host, "0123456789.") == length ? "IP" : "DNS",
                       (int)length, host);
}

/* Before it has a cluster, a node goes by its host name. */
static void find_node(char *ret, size_t room)
{
    char text[1024] = "\n";
    (void)hf_file_text(NODE_FILE, text + 1, sizeof(text) - 1);
    const char *name = strstr(text, "\nname: ");
    if (name)
        (void)snprintf(ret, room, "%.*s", (int)strcspn(name + 7, "\n"), name + 7);
    else if (gethostname(ret, room - 1) == 0)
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
    X509 *certificate = SSL_CTX_get0_certificate(tls);
    return !host[0] || X509_check_host(certificate, host, 0, 0, NULL) == 1 ||
           X509_check_ip_asc(certificate, host, 0) == 1;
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
            hf_strbuf_addf(names, ",IP:%s", text);
    }
    freeifaddrs(all);
}

static bool extend(X509 *certificate, int what, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, what, value);
    bool added = extension && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return added;
}

static bool fill(X509 *certificate, EVP_PKEY *key, const json_t *name)
{
    char own[HOST_NAME_MAX + 1] = "";
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    hf_strbuf_init(&names);
    if (gethostname(own, sizeof(own) - 1) < 0 || !hf_web_is_host(own))
        (void)snprintf(own, sizeof(own), "localhost");
    hf_strbuf_add(&names, "DNS:localhost");
    add_name(own, &names);
    add_name(stated_host(name).text, &names);
    add_addresses(&names);
    X509_NAME *subject = X509_get_subject_name(certificate);
    BIGNUM *serial = BN_new();
    bool whole =
        serial && BN_rand(serial, 127, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY) &&
        BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) &&
        X509_set_version(certificate, 2 /* X.509 v3 */) &&
        X509_gmtime_adj(X509_getm_notBefore(certificate), -DAY_S) &&
        X509_gmtime_adj(X509_getm_notAfter(certificate), LASTS_S - DAY_S) &&
        X509_NAME_add_entry_by_txt(subject, "O", MBSTRING_ASC, (const uint8_t *)"Holdfast", -1, -1,
                                   0) &&
        X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const uint8_t *)own, -1, -1, 0) &&
        X509_set_issuer_name(certificate, subject) && X509_set_pubkey(certificate, key) &&
        extend(certificate, NID_basic_constraints, "critical,CA:FALSE") &&
        extend(certificate, NID_ext_key_usage, "serverAuth") &&
        extend(certificate, NID_subject_alt_name, names.data) &&
        X509_sign(certificate, key, EVP_sha256()) > 0;
    BN_free(serial);
    return whole;
}

/* The key if there is one, else the certificate. A power cut leaves two that do not match at the
 * worst, and then both are made anew. */
static bool store(const char *path, X509 *certificate, EVP_PKEY *key)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, key ? 0600 : 0644);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    if (!file)
        return false;
    bool whole = (key ? PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL)
                      : PEM_write_X509(file, certificate)) &&
                 fflush(file) == 0 && fsync(fd) == 0;
    return fclose(file) == 0 && whole;
}

static EVP_PKEY *generate_key(void)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, NULL);
    if (context && EVP_PKEY_keygen_init(context) > 0 &&
        EVP_PKEY_CTX_set_ec_paramgen_curve_nid(context, NID_X9_62_prime256v1) > 0)
        (void)EVP_PKEY_keygen(context, &key);
    EVP_PKEY_CTX_free(context);
    return key;
}

static bool use_own(SSL_CTX *tls, const json_t *name, const char *state, struct hf_error *error)
{
    char path[PATH_MAX], key_path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/certificate.pem", state);
    (void)snprintf(key_path, sizeof(key_path), "%s/key.pem", state);
    if (load(tls, path, key_path, NULL) && is_valid(tls, RENEW_S) &&
        is_for(tls, stated_host(name).text))
        return true;
    EVP_PKEY *key = generate_key();
    X509 *certificate = X509_new();
    bool made = key && certificate && fill(certificate, key, name) &&
                SSL_CTX_use_cert_and_key(tls, certificate, key, NULL, 1) == 1;
    if (!made)
        hf_error_set(error, "cannot create a self-signed certificate: %s", openssl_says());
    else if (!store(key_path, NULL, key) || !store(path, certificate, NULL))
        hf_error_set(error,
                     "cannot save the certificate in %s: %s; the next start will create a new one",
                     state, strerror(errno));
    else
        hf_error_set(error, "created the self-signed certificate %s", path);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return made;
}

SSL_CTX *hf_web_tls(const struct hf_web_settings *settings, const char *state,
                    struct hf_error *error)
{
    const char *stated = settings->certificate;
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
    if (stated[0] ? !load(tls, stated, settings->key[0] ? settings->key : stated, error)
                  : !use_own(tls, settings->name, state, error)) {
        SSL_CTX_free(tls);
        return NULL;
    }
    if (stated[0] && !is_valid(tls, 0))
        hf_error_set(error,
                     "certificate %s has expired or is not valid yet; browsers will reject it",
                     stated);
    else if (stated[0] && !is_for(tls, stated_host(settings->name).text))
        hf_error_set(error, "certificate %s is not valid for %s; browsers will reject it", stated,
                     stated_host(settings->name).text);
    return tls;
}

void hf_web_fingerprint(const SSL_CTX *tls, struct hf_strbuf *out)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned length = 0;
    (void)X509_digest(SSL_CTX_get0_certificate(tls), EVP_sha256(), digest, &length);
    for (unsigned i = 0; i < length; i++)
        hf_strbuf_addf(out, "%s%02X", i ? ":" : "", digest[i]);
}

int64_t hf_web_certificate_ends(const SSL_CTX *tls)
{
    struct tm end = {0};
    (void)ASN1_TIME_to_tm(X509_get0_notAfter(SSL_CTX_get0_certificate(tls)), &end);
    return timegm(&end);
}
