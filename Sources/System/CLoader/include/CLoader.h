#ifndef CLOADER_H
#define CLOADER_H

/// Like dlopen and dlsym, but they also work in a program that has the library linked in.
void *loader_shim_open(const char *name);
void *loader_shim_find(void *loaded, const char *name);
/// Why the last of these calls has returned null.
const char *loader_shim_reason(void);

#endif
