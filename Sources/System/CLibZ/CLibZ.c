#include "CLibZ.h"

#include <CLoader.h>
#include <pthread.h>
#include <stdlib.h>

// zlib's own structure. It is part of the interface that programs are linked with, so it cannot change in libz.so.1.
struct z_stream {
    const unsigned char *next_in;
    unsigned int avail_in;
    unsigned long total_in;
    unsigned char *next_out;
    unsigned int avail_out;
    unsigned long total_out;
    const char *msg;
    void *state;
    void *(*zalloc)(void *, unsigned int, unsigned int);
    void (*zfree)(void *, void *);
    void *opaque;
    int data_type;
    unsigned long adler;
    unsigned long reserved;
};

enum { no_flush = 0, ok = 0, stream_end = 1, buffer_error = -5 };

static int (*inflate_init)(struct z_stream *, int window_bits, const char *version, int stream_size);
static int (*inflate)(struct z_stream *, int flush);
static int (*inflate_end)(struct z_stream *);
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void load(void) {
    void *library = loader_shim_open("libz.so.1");
    if (!library) return;
    *(void **)&inflate = loader_shim_find(library, "inflate");
    *(void **)&inflate_end = loader_shim_find(library, "inflateEnd");
    if (inflate && inflate_end) *(void **)&inflate_init = loader_shim_find(library, "inflateInit2_");
}

void *z_shim_new(int is_gzip) {
    pthread_once(&once, load);
    if (!inflate_init) return NULL;
    struct z_stream *stream = calloc(1, sizeof *stream);
    // 15 is the largest window. 16 more expect gzip's header, and a negative number expects none.
    if (stream && inflate_init(stream, is_gzip ? 15 + 16 : -15, "1", (int)sizeof *stream) != ok) {
        free(stream);
        return NULL;
    }
    return stream;
}

void z_shim_free(void *stream) {
    inflate_end(stream);
    free(stream);
}

int z_shim_continue(void *pointer, const void *input, size_t *input_size, void *output, size_t *output_size) {
    struct z_stream *stream = pointer;
    stream->next_in = input;
    stream->avail_in = (unsigned int)*input_size;
    stream->next_out = output;
    stream->avail_out = (unsigned int)*output_size;
    int result = inflate(stream, no_flush);
    *input_size -= stream->avail_in;
    *output_size -= stream->avail_out;
    if (result == stream_end) return 1;
    return result == ok || result == buffer_error ? 0 : -1;
}
