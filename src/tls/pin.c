/* pin.c - computes the fingerprint of a certificate's public key. */
#include "tls/pin.h"

#include <openssl/evp.h>

struct hf_pin hf_pin_of(const X509 *certificate)
{
    struct hf_pin pin = {""};
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned char *key = NULL;
    int length = certificate ? i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &key) : 0;
    if (length > 0 && EVP_Digest(key, (size_t)length, digest, NULL, EVP_sha256(), NULL))
        (void)EVP_EncodeBlock((unsigned char *)pin.text, digest, HF_PIN_LENGTH / 4 * 3);
    OPENSSL_free(key);
    return pin;
}
