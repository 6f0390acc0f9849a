/* The keys of `certificate`. */
#include "config/schema.h"

#define INSTANCE(field) HF_FIELD(hf_instance_spec, field)

const struct hf_key hf_certificate_keys[] = {
    {.name = "file",
     .kind = HF_KIND_PATH,
     INSTANCE(tls.certificate),
     .unset = "issued by the cluster",
     .example = "/etc/ssl/certs/orders.pem",
     .doc = "PEM file on each possible owner with the server's certificate, followed by any "
            "intermediate certificates"},
    {.name = "key",
     .kind = HF_KIND_PATH,
     INSTANCE(tls.key),
     .unset = "in certificate.file",
     .example = "/etc/ssl/private/orders.key",
     .doc = "PEM file on each possible owner with the private key, without a passphrase"},
    {.name = "ca",
     .kind = HF_KIND_PATH,
     INSTANCE(tls.ca),
     .unset = "only the cluster's authority",
     .example = "/etc/ssl/certs/company-ca.pem",
     .doc = "PEM file on each possible owner with the authorities that replicas trust: that of "
            "your own certificate, or that of the other site"},
    {0},
};
