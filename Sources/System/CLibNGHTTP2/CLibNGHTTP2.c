#include "CLibNGHTTP2.h"

#include <CLoader.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#define FOR_EACH_FUNCTION(DO)                                                                                    \
    DO(nghttp2_session_callbacks_new) DO(nghttp2_session_callbacks_del)                                          \
    DO(nghttp2_session_callbacks_set_on_header_callback)                                                         \
    DO(nghttp2_session_callbacks_set_on_data_chunk_recv_callback)                                                \
    DO(nghttp2_session_callbacks_set_on_frame_recv_callback)                                                     \
    DO(nghttp2_session_callbacks_set_on_stream_close_callback)                                                   \
    DO(nghttp2_option_new) DO(nghttp2_option_del) DO(nghttp2_option_set_no_auto_window_update)                   \
    DO(nghttp2_session_client_new2) DO(nghttp2_session_del)                                                      \
    DO(nghttp2_session_mem_recv) DO(nghttp2_session_mem_send)                                                    \
    DO(nghttp2_session_want_read) DO(nghttp2_session_want_write)                                                 \
    DO(nghttp2_session_consume_connection) DO(nghttp2_session_consume_stream)                                    \
    DO(nghttp2_session_resume_data) DO(nghttp2_session_get_stream_user_data)                                     \
    DO(nghttp2_session_get_remote_settings) DO(nghttp2_session_set_local_window_size)                            \
    DO(nghttp2_submit_request) DO(nghttp2_submit_rst_stream) DO(nghttp2_submit_settings)                         \
    DO(nghttp2_http2_strerror)

#define FIELD(name) __typeof__(&name) name;
static struct { FOR_EACH_FUNCTION(FIELD) } library;

static char failure[256];
static pthread_once_t once = PTHREAD_ONCE_INIT;

#define FIND(name)                                                                                \
    if (!(*(void **)&library.name = loader_shim_find(loaded, #name))) {                           \
        snprintf(failure, sizeof failure, "libnghttp2.so.14 is too old: it has no %s", #name);    \
        return;                                                                                   \
    }

static void load(void) {
    void *loaded = loader_shim_open("libnghttp2.so.14");
    if (!loaded) {
        snprintf(failure, sizeof failure, "libnghttp2 cannot be loaded: %s", loader_shim_reason());
        return;
    }
    FOR_EACH_FUNCTION(FIND)
}

const char *nghttp2_shim_load(void) {
    pthread_once(&once, load);
    return failure[0] ? failure : NULL;
}

nghttp2_session *nghttp2_shim_client_new(
    const nghttp2_shim_callbacks *callbacks, int32_t stream_window, int32_t connection_window, void *user) {
    nghttp2_session_callbacks *called = NULL;
    nghttp2_option *options = NULL;
    nghttp2_session *session = NULL;
    if (library.nghttp2_session_callbacks_new(&called) == 0 && library.nghttp2_option_new(&options) == 0) {
        library.nghttp2_session_callbacks_set_on_header_callback(called, callbacks->header);
        library.nghttp2_session_callbacks_set_on_data_chunk_recv_callback(called, callbacks->data);
        library.nghttp2_session_callbacks_set_on_frame_recv_callback(called, callbacks->frame);
        library.nghttp2_session_callbacks_set_on_stream_close_callback(called, callbacks->close);
        library.nghttp2_option_set_no_auto_window_update(options, 1);
        if (library.nghttp2_session_client_new2(&session, called, user, options) != 0) session = NULL;
    }
    if (called) library.nghttp2_session_callbacks_del(called);
    if (options) library.nghttp2_option_del(options);
    if (!session) return NULL;

    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, (uint32_t)stream_window},
    };
    if (library.nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings, 2) != 0 ||
        library.nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, connection_window) != 0) {
        library.nghttp2_session_del(session);
        return NULL;
    }
    return session;
}

void nghttp2_shim_session_del(nghttp2_session *session) { library.nghttp2_session_del(session); }

ssize_t nghttp2_shim_session_mem_recv(nghttp2_session *session, const uint8_t *bytes, size_t count) {
    return library.nghttp2_session_mem_recv(session, bytes, count);
}

ssize_t nghttp2_shim_session_mem_send(nghttp2_session *session, const uint8_t **bytes) {
    return library.nghttp2_session_mem_send(session, bytes);
}

int nghttp2_shim_session_want_read(nghttp2_session *session) { return library.nghttp2_session_want_read(session); }

int nghttp2_shim_session_want_write(nghttp2_session *session) { return library.nghttp2_session_want_write(session); }

int nghttp2_shim_session_consume_connection(nghttp2_session *session, size_t count) {
    return library.nghttp2_session_consume_connection(session, count);
}

int nghttp2_shim_session_consume_stream(nghttp2_session *session, int32_t stream, size_t count) {
    return library.nghttp2_session_consume_stream(session, stream, count);
}

int nghttp2_shim_session_resume_data(nghttp2_session *session, int32_t stream) {
    return library.nghttp2_session_resume_data(session, stream);
}

void *nghttp2_shim_session_get_stream_user_data(nghttp2_session *session, int32_t stream) {
    return library.nghttp2_session_get_stream_user_data(session, stream);
}

const char *nghttp2_shim_http2_strerror(uint32_t code) { return library.nghttp2_http2_strerror(code); }

uint32_t nghttp2_shim_stream_limit(nghttp2_session *session) {
    return library.nghttp2_session_get_remote_settings(session, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
}

int nghttp2_shim_reset(nghttp2_session *session, int32_t stream, uint32_t code) {
    return library.nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, stream, code);
}

int nghttp2_shim_ask(nghttp2_session *session) {
    return library.nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, NULL, 0);
}

int32_t nghttp2_shim_request(
    nghttp2_session *session, const uint8_t *bytes, const nghttp2_shim_field *fields, size_t count,
    nghttp2_data_source_read_callback read, void *stream_user) {
    nghttp2_nv few[24];
    nghttp2_nv *pairs = count <= sizeof few / sizeof *few ? few : malloc(count * sizeof *few);
    if (!pairs) return NGHTTP2_ERR_NOMEM;
    for (size_t place = 0; place < count; place++) {
        pairs[place].name = (uint8_t *)bytes;
        pairs[place].namelen = fields[place].name;
        pairs[place].value = (uint8_t *)bytes + fields[place].name;
        pairs[place].valuelen = fields[place].value;
        pairs[place].flags = fields[place].is_fleeting ? NGHTTP2_NV_FLAG_NO_INDEX : NGHTTP2_NV_FLAG_NONE;
        bytes += fields[place].name + fields[place].value;
    }
    const nghttp2_data_provider body = {{.ptr = stream_user}, read};
    const int32_t stream = library.nghttp2_submit_request(session, NULL, pairs, count, &body, stream_user);
    if (pairs != few) free(pairs);
    return stream;
}
