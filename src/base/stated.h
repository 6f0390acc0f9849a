/* stated.h - a line of HF_EXAMINE_STATES (base/engine.h) for an engine without HF_HAS_TLS. */
#ifndef HF_BASE_STATED_H
#define HF_BASE_STATED_H

/* Followed by HF_STATED_MISSING and the settings that would make the server require TLS. */
#define HF_STATED_TLS "required TLS"

#endif
