#include "web/metrics.h"

void hf_web_metrics(const struct hf_web_picture *picture, struct hf_strbuf *out)
{
    hf_strbuf_addf(out,
                   "# HELP holdfast_up Whether holdfastd answers on this node.\n"
                   "# TYPE holdfast_up gauge\nholdfast_up %d\n",
                   picture->status != NULL);
}
