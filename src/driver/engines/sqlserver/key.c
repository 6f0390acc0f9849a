#include "driver/engines/sqlserver/key.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <gnutls/crypto.h>

#include "base/engine.h"
#include "base/theirs.h"
#include "driver/engines/server/needs.h"
#include "driver/engines/server/record.h"
#include "driver/engines/sqlserver/examine.h"

#define KEY_FILE HF_SQLSERVER_KEY_FILE
#define PRINT_MAX HF_SQLSERVER_PRINT_MAX
#define RECORD "holdfast-key"
#define FITS "machine-key "
#define FAILS "wrong-machine-key "

/* ---- This node's ---- */

/* Without a text the hash of the key, which is random: nothing can be learned of it by trying. */
static int digest(const struct hf_driver_request *request, const char *text, char *ret)
{
    char key[1024];
    unsigned char hash[32];
    ret[0] = '\0';
    int fd = hf_theirs_open(request->engine.user, KEY_FILE, O_RDONLY, 0);
    if (fd < 0)
        return -errno;
    ssize_t n = read(fd, key, sizeof(key));
    int r = n < 0 ? -errno : n == 0 ? -ENODATA : 0;
    (void)close(fd);
    if (r == 0 &&
        (text ? gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, (size_t)n, text, strlen(text), hash)
              : gnutls_hash_fast(GNUTLS_DIG_SHA256, key, (size_t)n, hash)) != 0)
        r = -EIO;
    explicit_bzero(key, sizeof(key));
    for (unsigned k = 0; r == 0 && k < PRINT_MAX / 2; k++)
        (void)snprintf(ret + 2 * k, 3, "%02x", hash[k]);
    return r;
}

int hf_sqlserver_key_print(const struct hf_driver_request *request, char ret[static PRINT_MAX])
{
    return digest(request, NULL, ret);
}

int hf_sqlserver_key_seal(const struct hf_driver_request *request, const char *text,
                          char ret[static PRINT_MAX])
{
    return digest(request, text, ret);
}

/* ---- What servers have shown ---- */

static void take_print(const char *from, char *ret)
{
    bool whole = from && strspn(from, "0123456789abcdef") == PRINT_MAX - 1;
    (void)snprintf(ret, PRINT_MAX, "%.*s", (int)PRINT_MAX - 1, whole ? from : "");
}

static void read_record(const struct hf_driver_request *request, struct hf_sqlserver_keys *ret)
{
    char line[HF_SERVER_RECORD_MAX];
    hf_server_record_read(request, RECORD, line);
    const char *fits = strstr(line, "fits="), *fails = strstr(line, "fails=");
    take_print(fits ? fits + strlen("fits=") : NULL, ret->fits);
    take_print(fails ? fails + strlen("fails=") : NULL, ret->fails);
}

void hf_sqlserver_keys_known(const struct hf_driver_request *request, struct hf_sqlserver_keys *ret)
{
    take_print(hf_server_told(request, FITS), ret->fits);
    take_print(hf_server_told(request, FAILS), ret->fails);
    if (!ret->fits[0] && !ret->fails[0] && hf_server_main_process(request->instance, 0) > 0)
        read_record(request, ret);
}

/* Without a log nothing was seen. */
int hf_sqlserver_key_record(const struct hf_driver_request *request, const char *print)
{
    struct hf_sqlserver_keys keys;
    char line[HF_SERVER_RECORD_MAX];
    int complains = hf_sqlserver_log_key(request);
    if (complains < 0)
        return complains;
    read_record(request, &keys);
    const char *fits = !complains ? print : strcmp(keys.fits, print) != 0 ? keys.fits : "";
    (void)snprintf(line, sizeof(line), "fits=%.16s fails=%.16s", fits, complains ? print : "");
    return hf_server_record_write(request, RECORD, line);
}

/* ---- Examinations ---- */

static void add_why(const struct hf_driver_request *request, int error, struct hf_strbuf *out)
{
    if (error == -EACCES)
        hf_strbuf_addf(
            out, "user %s cannot read " KEY_FILE " (run chown %s on the file and its directory)\n",
            request->engine.user, request->engine.user);
    else
        hf_strbuf_addf(out, KEY_FILE ": %s\n",
                       error == -ENODATA ? "the file is empty" : strerror(-error));
}

static void state(const char *how, const char *print, struct hf_strbuf *out)
{
    if (print[0])
        hf_strbuf_addf(out, HF_SQLSERVER_KEY "%ssha256:%s...\n", how, print);
}

void hf_sqlserver_key_states(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char print[PRINT_MAX];
    struct hf_sqlserver_keys keys;
    if (hf_server_comes_along(request, KEY_FILE)) {
        hf_strbuf_add(out, HF_SQLSERVER_KEY HF_STATED_IS "on a disk of the instance\n");
        return;
    }
    int r = hf_sqlserver_key_print(request, print);
    hf_sqlserver_keys_known(request, &keys);
    state(HF_STATED_IS, print, out);
    state(HF_STATED_FITS, keys.fits, out);
    state(HF_STATED_FAILS, keys.fails, out);
    if (r == -ESRCH) {
        hf_strbuf_addf(out, HF_SQLSERVER_KEY HF_STATED_UNKNOWN "user %s does not exist\n",
                       request->engine.user);
    } else if (r < 0) {
        hf_strbuf_add(out, HF_SQLSERVER_KEY HF_STATED_MISSING);
        add_why(request, r, out);
    }
}

void hf_sqlserver_key_needs(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_sqlserver_keys keys;
    if (hf_server_comes_along(request, KEY_FILE))
        return;
    read_record(request, &keys);
    if (keys.fits[0])
        hf_strbuf_addf(out, FITS "%s\n", keys.fits);
    if (keys.fails[0])
        hf_strbuf_addf(out, FAILS "%s\n", keys.fails);
}

/* A key that no server has tried may be the right one, while no other is known to be. */
void hf_sqlserver_key_lacks(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char print[PRINT_MAX];
    struct hf_sqlserver_keys keys;
    if (hf_server_comes_along(request, KEY_FILE))
        return;
    int r = hf_sqlserver_key_print(request, print);
    if (r < 0 && r != -ESRCH) /* that is told of the user */
        add_why(request, r, out);
    if (r < 0)
        return;
    hf_sqlserver_keys_known(request, &keys);
    if (keys.fits[0] && strcmp(keys.fits, print) != 0)
        hf_strbuf_addf(out,
                       KEY_FILE ": this is not the key that last decrypted the server's data; back "
                                "it up, then install the correct key (sha256sum: %s...)\n",
                       keys.fits);
    else if (strcmp(keys.fails, print) == 0)
        hf_strbuf_add(out,
                      KEY_FILE ": the server could not decrypt its data with this key; back it up, "
                               "then try the key from the node that created the databases\n");
}

void hf_sqlserver_key_serves(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_sqlserver_keys keys;
    if (hf_sqlserver_log_key(request) <= 0)
        return;
    read_record(request, &keys);
    bool shared = hf_server_comes_along(request, KEY_FILE);
    hf_strbuf_addf(hf_strbuf_tag(out, shared ? HF_FINDING_OTHER : HF_FINDING_NODE_SPECIFIC),
                   "SQL Server cannot decrypt its service master key with " KEY_FILE "%s: ",
                   shared ? "" : " of this node");
    if (keys.fits[0])
        hf_strbuf_addf(out, "a different key worked before (sha256sum: %s...)", keys.fits);
    else
        hf_strbuf_add(out, "the correct key is probably on the node that created the databases");
    hf_strbuf_add(out, ". Back up any key before you replace it\n");
}
