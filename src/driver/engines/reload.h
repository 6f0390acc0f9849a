/* reload.h - the reply to HF_OP_ENGINE_RELOAD lists setting names, each followed by a space. */
#ifndef HF_DRIVER_ENGINES_RELOAD_H
#define HF_DRIVER_ENGINES_RELOAD_H

/* Precedes the name of a setting whose value in engine.settings is overridden. Settings without
 * this prefix need a restart. */
#define HF_RELOAD_OVERRIDDEN "!"

#endif
