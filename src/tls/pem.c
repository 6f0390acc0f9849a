/* pem.c - converts between PEM text and OpenSSL's objects. */
#include "tls/pem.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/pem.h>

static char empty_passphrase[] = "";

hf_x509_list *hf_pem_certificates(const char *text)
{
    hf_x509_list *list = sk_X509_new_null();
    BIO *in = BIO_new_mem_buf(text, -1);
    for (X509 *one = NULL; in && (one = PEM_read_bio_X509(in, NULL, NULL, empty_passphrase));) {
        if (!list || !sk_X509_push(list, one))
            X509_free(one);
    }
    BIO_free(in);
    ERR_clear_error();
    return list;
}

void hf_x509_list_free(hf_x509_list *list)
{
    sk_X509_pop_free(list, X509_free);
}

EVP_PKEY *hf_pem_key(const char *text)
{
    BIO *in = BIO_new_mem_buf(text, -1);
    EVP_PKEY *key = in ? PEM_read_bio_PrivateKey(in, NULL, NULL, empty_passphrase) : NULL;
    BIO_free(in);
    ERR_clear_error();
    return key;
}

static void take(BIO *memory, bool written, struct hf_strbuf *out)
{
    char *text = NULL;
    long length = written ? BIO_get_mem_data(memory, &text) : 0;
    if (length > 0)
        hf_strbuf_add_bytes(out, text, (size_t)length);
    else
        out->failed = true;
    BIO_free(memory);
}

void hf_pem_add_certificate(X509 *certificate, struct hf_strbuf *out)
{
    BIO *memory = BIO_new(BIO_s_mem());
    take(memory, memory && certificate && PEM_write_bio_X509(memory, certificate), out);
}

void hf_pem_add_key(EVP_PKEY *key, struct hf_strbuf *out)
{
    BIO *memory = BIO_new(BIO_s_mem());
    take(memory, memory && key && PEM_write_bio_PrivateKey(memory, key, NULL, NULL, 0, NULL, NULL),
         out);
}

int hf_pem_read(int fd, struct hf_strbuf *out)
{
    char block[4096];
    ssize_t length = 0;
    size_t total = 0;
    if (fd < 0)
        return -errno;
    while (total <= HF_PEM_MAX && (length = read(fd, block, sizeof(block))) > 0) {
        hf_strbuf_add_bytes(out, block, (size_t)length);
        total += (size_t)length;
    }
    int r = length < 0 ? -errno : 0;
    explicit_bzero(block, sizeof(block));
    (void)close(fd);
    if (total > HF_PEM_MAX)
        return -EFBIG;
    return hf_strbuf_ok(out) ? r : -ENOMEM;
}

int hf_pem_read_file(const char *path, struct hf_strbuf *out)
{
    return hf_pem_read(open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC), out);
}
