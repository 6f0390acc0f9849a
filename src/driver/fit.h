/* fit.h - what a start on this node would end at, whatever the kind of engine. */
#ifndef HF_DRIVER_FIT_H
#define HF_DRIVER_FIT_H

#include "base/strbuf.h"
#include "driver/driver.h"

/* Where the instance runs: adds a line for request->needs of the other nodes. */
void hf_fit_tell(const struct hf_driver_request *request, struct hf_strbuf *out);

/* On another node: adds a line for each thing that is in the way. For a worker: it may hang. With
 * request->reserve the disks are asked for their keys. */
void hf_fit_look(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Of these, what only a database server minds: its port, the folders above its disks. Also where it
 * runs. */
void hf_fit_server(const struct hf_driver_request *request, struct hf_strbuf *out);

#endif
