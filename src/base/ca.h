/* ca.h - how clients find and recognize the cluster's certificate authority (src/tls). */
#ifndef HF_BASE_CA_H
#define HF_BASE_CA_H

#define HF_CA_FILE "/etc/holdfast/ca.crt"
#define HF_CA_NAME "Holdfast-CA" /* its common name begins with this */
/* The organization in the self-signed certificate that holdfast-web presents until the authority
 * has issued one. */
#define HF_WEB_PROVISIONAL "Holdfast (provisional)"
/* How long clients wait for the issued certificate. holdfastd normally needs 3 s. */
#define HF_WEB_REPLACED_MS 15000U

#endif
