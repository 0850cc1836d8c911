#include "CLibCurl.h"

#include <CLoader.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>

// What curl.h wraps in macros that check types is reached here by pointer.
#undef curl_easy_setopt
#undef curl_easy_getinfo
#undef curl_multi_setopt

#define FOR_EACH_FUNCTION(DO)                                                                                    \
    DO(curl_global_init) DO(curl_version_info)                                                                   \
    DO(curl_easy_init) DO(curl_easy_cleanup) DO(curl_easy_pause) DO(curl_easy_strerror) DO(curl_easy_setopt)     \
    DO(curl_easy_getinfo)                                                                                        \
    DO(curl_multi_init) DO(curl_multi_cleanup) DO(curl_multi_setopt) DO(curl_multi_add_handle)                   \
    DO(curl_multi_remove_handle) DO(curl_multi_perform) DO(curl_multi_poll) DO(curl_multi_wakeup)                \
    DO(curl_multi_info_read)                                                                                     \
    DO(curl_slist_append) DO(curl_slist_free_all)

#define FIELD(name) __typeof__(&name) name;
static struct { FOR_EACH_FUNCTION(FIELD) } library;

static char failure[256];
static pthread_once_t once = PTHREAD_ONCE_INIT;

#define FIND(name)                                                                                \
    if (!(*(void **)&library.name = loader_shim_find(loaded, #name))) {                           \
        snprintf(failure, sizeof failure, "libcurl.so.4 is too old: it has no %s", #name);        \
        return;                                                                                   \
    }

// libcurl's threads may still use OpenSSL while the process ends. Only the first call of OpenSSL can set that it does not
// clean up then. Where libcurl uses another library, there is no such function.
static void leave_openssl_at_exit(void *loaded) {
    enum { OPENSSL_INIT_NO_ATEXIT = 0x00080000 };
    int (*initialise)(uint64_t, const void *) = NULL;
    *(void **)&initialise = loader_shim_find(loaded, "OPENSSL_init_crypto");
    if (initialise) initialise(OPENSSL_INIT_NO_ATEXIT, NULL);
}

static void load(void) {
    void *loaded = loader_shim_open("libcurl.so.4");
    if (!loaded) {
        snprintf(failure, sizeof failure, "libcurl cannot be loaded: %s", loader_shim_reason());
        return;
    }
    FOR_EACH_FUNCTION(FIND)
    leave_openssl_at_exit(loaded);
    CURLcode code = library.curl_global_init(CURL_GLOBAL_DEFAULT);
    if (code != CURLE_OK) {
        snprintf(failure, sizeof failure, "libcurl cannot be started: %s", library.curl_easy_strerror(code));
    }
}

const char *curl_shim_load(void) {
    pthread_once(&once, load);
    return failure[0] ? failure : NULL;
}

void curl_shim_name_thread(const char *name) { prctl(PR_SET_NAME, name); }

unsigned int curl_shim_version(void) { return library.curl_version_info(CURLVERSION_NOW)->version_num; }

CURL *curl_shim_easy_init(void) { return library.curl_easy_init(); }

void curl_shim_easy_cleanup(CURL *handle) { library.curl_easy_cleanup(handle); }

CURLcode curl_shim_easy_pause(CURL *handle, int bits) { return library.curl_easy_pause(handle, bits); }

const char *curl_shim_easy_strerror(CURLcode code) { return library.curl_easy_strerror(code); }

CURLcode curl_shim_set_long(CURL *handle, CURLoption option, long value) {
    return library.curl_easy_setopt(handle, option, value);
}

CURLcode curl_shim_set_offset(CURL *handle, CURLoption option, curl_off_t value) {
    return library.curl_easy_setopt(handle, option, value);
}

CURLcode curl_shim_set_string(CURL *handle, CURLoption option, const char *value) {
    return library.curl_easy_setopt(handle, option, value);
}

CURLcode curl_shim_set_pointer(CURL *handle, CURLoption option, void *value) {
    return library.curl_easy_setopt(handle, option, value);
}

CURLcode curl_shim_set_list(CURL *handle, CURLoption option, struct curl_slist *value) {
    return library.curl_easy_setopt(handle, option, value);
}

CURLcode curl_shim_set_blob(CURL *handle, CURLoption option, void *bytes, size_t count) {
    struct curl_blob blob = {bytes, count, CURL_BLOB_NOCOPY};
    return library.curl_easy_setopt(handle, option, bytes ? &blob : NULL);
}

CURLcode curl_shim_set_data_callback(CURL *handle, CURLoption option, curl_shim_data_callback callback) {
    return library.curl_easy_setopt(handle, option, callback);
}

CURLcode curl_shim_set_opensocket(CURL *handle, curl_opensocket_callback callback) {
    return library.curl_easy_setopt(handle, CURLOPT_OPENSOCKETFUNCTION, callback);
}

// Options by their numbers, which never change: curl.h may be too old to name them, or so new that it warns of them. A
// libcurl that does not know one refuses it, and nothing else happens.
enum {
    PROTOCOLS = CURLOPTTYPE_LONG + 181,
    MAXLIFETIME_CONN = CURLOPTTYPE_LONG + 314,
    PROTOCOLS_STR = CURLOPTTYPE_STRINGPOINT + 318,
    CA_CACHE_TIMEOUT = CURLOPTTYPE_LONG + 321,
    QUICK_EXIT = CURLOPTTYPE_LONG + 322,
    MULTI_QUICK_EXIT = CURLOPTTYPE_LONG + 21,
};

void curl_shim_only_http(CURL *handle) {
    if (library.curl_easy_setopt(handle, (CURLoption)PROTOCOLS_STR, "http,https") == CURLE_OK) return;
    library.curl_easy_setopt(handle, (CURLoption)PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
}

void curl_shim_keep_authorities(CURL *handle, long seconds) {
    library.curl_easy_setopt(handle, (CURLoption)CA_CACHE_TIMEOUT, seconds);
}

void curl_shim_limit_lifetime(CURL *handle, long seconds) {
    library.curl_easy_setopt(handle, (CURLoption)MAXLIFETIME_CONN, seconds);
}

void curl_shim_never_wait_for_resolver(CURL *handle) {
    library.curl_easy_setopt(handle, (CURLoption)QUICK_EXIT, 1L);
}

void curl_shim_multi_never_wait_for_resolver(CURLM *multi) {
    library.curl_multi_setopt(multi, (CURLMoption)MULTI_QUICK_EXIT, 1L);
}

CURLcode curl_shim_get_long(CURL *handle, CURLINFO info, long *value) {
    return library.curl_easy_getinfo(handle, info, value);
}

CURLcode curl_shim_get_pointer(CURL *handle, CURLINFO info, void **value) {
    return library.curl_easy_getinfo(handle, info, value);
}

CURLcode curl_shim_get_socket(CURL *handle, curl_socket_t *value) {
    return library.curl_easy_getinfo(handle, CURLINFO_ACTIVESOCKET, value);
}

CURLM *curl_shim_multi_init(void) { return library.curl_multi_init(); }

void curl_shim_multi_cleanup(CURLM *multi) { library.curl_multi_cleanup(multi); }

CURLMcode curl_shim_multi_set_long(CURLM *multi, CURLMoption option, long value) {
    return library.curl_multi_setopt(multi, option, value);
}

CURLMcode curl_shim_multi_add_handle(CURLM *multi, CURL *handle) {
    return library.curl_multi_add_handle(multi, handle);
}

CURLMcode curl_shim_multi_remove_handle(CURLM *multi, CURL *handle) {
    return library.curl_multi_remove_handle(multi, handle);
}

CURLMcode curl_shim_multi_perform(CURLM *multi, int *running) { return library.curl_multi_perform(multi, running); }

CURLMcode curl_shim_multi_poll(CURLM *multi, int milliseconds) {
    return library.curl_multi_poll(multi, NULL, 0, milliseconds, NULL);
}

CURLMcode curl_shim_multi_wakeup(CURLM *multi) { return library.curl_multi_wakeup(multi); }

CURLMsg *curl_shim_multi_info_read(CURLM *multi, int *left) { return library.curl_multi_info_read(multi, left); }

CURLcode curl_shim_message_result(const CURLMsg *message) { return message->data.result; }

struct curl_slist *curl_shim_slist_append(struct curl_slist *list, const char *string) {
    return library.curl_slist_append(list, string);
}

void curl_shim_slist_free_all(struct curl_slist *list) { library.curl_slist_free_all(list); }
