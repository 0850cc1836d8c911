#include "CLoader.h"

#include <dlfcn.h>

// A program that has the library linked in has this function, which finds what is in it. It is null in other programs.
extern void *etcd_playbook_linked_function(const char *name) __attribute__((weak));

void *loader_shim_open(const char *name) {
    static char linked;
    return etcd_playbook_linked_function ? &linked : dlopen(name, RTLD_LAZY | RTLD_LOCAL);
}

void *loader_shim_find(void *loaded, const char *name) {
    return etcd_playbook_linked_function ? etcd_playbook_linked_function(name) : dlsym(loaded, name);
}

const char *loader_shim_reason(void) {
    const char *reason = dlerror();
    return reason ? reason : "no reason is known";
}
