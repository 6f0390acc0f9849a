#include "driver/engines/server/login.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/engine.h"
#include "driver/engines/server/credentials.h"
#include "driver/engines/server/needs.h"

/* Root looks, as it reads it: the folder is closed to others. No link is followed. */
static void look_at_mode(const char *path, struct hf_strbuf *out)
{
    struct stat found;
    if (lstat(path, &found) < 0 || !S_ISREG(found.st_mode))
        return;
    if (found.st_uid != 0)
        hf_strbuf_addf(out, "credentials file %s is not owned by root; run chown root:root %s\n",
                       path, path);
    if (found.st_mode & (S_IRWXG | S_IRWXO))
        hf_strbuf_addf(out,
                       "credentials file %s has insecure mode %04o; run chmod 600 %s, and change "
                       "the password if others may have read it\n",
                       path, found.st_mode & 07777, path);
}

void hf_server_examine_login(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    const char *path = hf_credentials_path(&request->engine);
    struct hf_credentials credentials;
    struct hf_error error;
    int r = hf_credentials_read(&request->engine, &credentials, &error);
    explicit_bzero(&credentials, sizeof(credentials));
    if (r == -ENOENT && hf_server_comes_along(request, path))
        hf_strbuf_addf(
            hf_strbuf_tag(out, HF_FINDING_UNKNOWN),
            "whether %s exists cannot be determined: "
            "the file is on one of the instance's disks, which only the owner node has mounted\n",
            path);
    else if (r == -ENOENT)
        hf_strbuf_addf(out,
                       "%s; create it as root with mode 600, with the user name on line 1 and the "
                       "password on line 2\n",
                       error.text);
    else if (r < 0)
        hf_strbuf_addf(out, "%s\n", error.text);
    look_at_mode(path, out);
}
