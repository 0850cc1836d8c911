// Linked into the portable command, and into nothing else.

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// Functions of libssl, libcrypto and libcurl. Other builds load these libraries at run time; this one has them linked
// in. link.sh writes the list from the sources that load them.

#define FUNCTION(name) extern void name(void);
#include "functions.inc"
#undef FUNCTION

#define FUNCTION(name) {#name, name},
static const struct {
    const char *name;
    void (*address)(void);
} functions[] = {
#include "functions.inc"
};

void *etcd_playbook_linked_function(const char *name) {
    for (size_t index = 0; index < sizeof functions / sizeof *functions; index++) {
        if (strcmp(functions[index].name, name) == 0) return (void *)functions[index].address;
    }
    return NULL;
}

// OpenSSL looks for CA certificates where Debian has them. Other distributions have them elsewhere.
__attribute__((constructor)) static void find_certificates(void) {
    static const char *const files[] = {
        "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, Red Hat
        "/etc/pki/tls/certs/ca-bundle.crt",                   // older releases of them
        "/etc/ssl/ca-bundle.pem",                             // SUSE
    };
    if (getenv("SSL_CERT_FILE") || getenv("SSL_CERT_DIR")) return;
    for (size_t index = 0; index < sizeof files / sizeof *files; index++) {
        if (access(files[index], R_OK) == 0) {
            setenv("SSL_CERT_FILE", files[index], 0);
            return;
        }
    }
}

// What the objects expect of a newer glibc than 2.31.

// False: there may be other threads, so shared counters are changed atomically.
char __libc_single_threaded = 0;

int __dn_expand(const unsigned char *, const unsigned char *, const unsigned char *, char *, int);
int __res_nquery(void *, const char *, int, int, unsigned char *, int);

int dn_expand(
    const unsigned char *message, const unsigned char *end, const unsigned char *name, char *text, int length) {
    return __dn_expand(message, end, name, text, length);
}

int res_nquery(void *state, const char *name, int class, int type, unsigned char *answer, int length) {
    return __res_nquery(state, name, class, type, answer, length);
}
