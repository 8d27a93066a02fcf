/*
 * The ceiling of a comparison with etcd: a server that does no work. It stores nothing and answers each gRPC call with fixed bytes, in one read and one write.
 * What etcd's `benchmark` reaches with it is what the load generator and the kernel allow on the machine (docs/internals/tuning.md). In C, so that no runtime is
 * measured along. Linux; for puts and gets of that program only.
 *
 *   cc -O2 -o null-server bench/null-server.c
 *   ./null-server --listen-client-urls http://127.0.0.1:2379
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

/* RFC 9113 sections 3.4, 4.1 and 6. */
enum { PREFACE_BYTES = 24, FRAME_HEADER_BYTES = 9 };
enum { DATA = 0, HEADERS = 1, SETTINGS = 4, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };
/* A longer request is taken for a write, and gets a header alone. */
enum { GET_BYTES_MAX = 32, VALUE_BYTES = 256 };
enum { INPUT_BYTES = 65536, EVENTS_MAX = 1024 };

#define BYTES(text) text, sizeof text - 1
/* Field 1 of each response: cluster, member, revision, term. */
#define RESPONSE_HEADER "\x0a\x1a\x08\x81\x81\x81\x81\x81\x81\x81\x81\x01\x10\x81\x81\x81\x81\x81\x81\x81\x81\x01\x18\x81\x81\x01\x20\x02"

static const char PUT_REPLY[] = "\0\0\0\0\x1c" RESPONSE_HEADER;
/* A count of 1 and the key "one"; its value is the zeros at the end. */
static const char GET_REPLY[5 + 47 + VALUE_BYTES] =
    "\0\0\0\x01\x2f" RESPONSE_HEADER "\x20\x01\x12\x8e\x02\x0a\x03one\x10\x02\x18\x02\x20\x01\x2a\x80\x02";
static const char HEALTHY[] = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 17\r\n\r\n{\"health\":\"true\"}";

struct connection {
  int fd, has_preface, has_replied;
  size_t held;
  uint8_t input[INPUT_BYTES];
};

/* Enough for an input full of the shortest requests. */
static uint8_t output[INPUT_BYTES / FRAME_HEADER_BYTES * 512];
static size_t output_bytes;

static void frame(int type, int flags, uint32_t stream, const char *payload, size_t bytes) {
  const uint8_t head[FRAME_HEADER_BYTES] = {bytes >> 16, bytes >> 8, bytes, type, flags, stream >> 24, stream >> 16, stream >> 8, stream};
  memcpy(output + output_bytes, head, sizeof head);
  memcpy(output + output_bytes + sizeof head, payload, bytes);
  output_bytes += sizeof head + bytes;
}

/* The first reply puts content-type and grpc-status into the client's HPACK table; later ones name them there. */
static void reply(struct connection *c, uint32_t stream, size_t request_bytes) {
  if (c->has_replied) frame(HEADERS, END_HEADERS, stream, BYTES("\x88\xbf"));
  else frame(HEADERS, END_HEADERS, stream, BYTES("\x88\x5f\x10" "application/grpc"));
  if (request_bytes > GET_BYTES_MAX) frame(DATA, 0, stream, BYTES(PUT_REPLY));
  else frame(DATA, 0, stream, GET_REPLY, sizeof GET_REPLY);
  if (c->has_replied) frame(HEADERS, END_HEADERS | END_STREAM, stream, BYTES("\xbe"));
  else frame(HEADERS, END_HEADERS | END_STREAM, stream, BYTES("\x40\x0bgrpc-status\x01" "0"));
  c->has_replied = 1;
}

/* Reads and answers. Returns 0 when the connection is over. */
static int serve(struct connection *c) {
  ssize_t got = read(c->fd, c->input + c->held, INPUT_BYTES - c->held);
  if (got <= 0) return 0;
  c->held += got;
  size_t at = output_bytes = 0;
  if (!c->has_preface) {
    if (c->input[0] == 'G') return write(c->fd, BYTES(HEALTHY)) > 0;
    if (c->held < PREFACE_BYTES) return 1;
    at = PREFACE_BYTES;
    c->has_preface = 1;
    /* Windows that no run uses up: 1 MiB for a stream, 1.75 GiB for the connection. */
    frame(SETTINGS, 0, 0, BYTES("\0\x04\0\x10\0\0"));
    frame(WINDOW_UPDATE, 0, 0, BYTES("\x70\0\0\0"));
  }
  while (c->held - at >= FRAME_HEADER_BYTES) {
    const uint8_t *head = c->input + at;
    size_t bytes = head[0] << 16 | head[1] << 8 | head[2];
    if (c->held - at < FRAME_HEADER_BYTES + bytes) break;
    at += FRAME_HEADER_BYTES + bytes;
    if (head[3] == SETTINGS && !(head[4] & ACK)) frame(SETTINGS, ACK, 0, BYTES(""));
    if (head[3] == DATA && (head[4] & END_STREAM)) reply(c, (head[5] & 0x7f) << 24 | head[6] << 16 | head[7] << 8 | head[8], bytes);
  }
  memmove(c->input, c->input + at, c->held -= at);
  return output_bytes == 0 || write(c->fd, output, output_bytes) > 0;
}

int main(int count, char **arguments) {
  int port = 2379, on = 1;
  for (int i = 1; i + 1 < count; i++)
    if (strcmp(arguments[i], "--listen-client-urls") == 0) sscanf(arguments[i + 1], "http://127.0.0.1:%d", &port);
  signal(SIGPIPE, SIG_IGN);
  int listener = socket(AF_INET, SOCK_STREAM, 0), poller = epoll_create1(0);
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  /* Accepted sockets inherit it. */
  setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, SOMAXCONN) != 0) {
    perror("null-server: listen");
    return 1;
  }
  epoll_ctl(poller, EPOLL_CTL_ADD, listener, &(struct epoll_event){.events = EPOLLIN, .data.ptr = NULL});
  for (struct epoll_event events[EVENTS_MAX];;) {
    int ready = epoll_wait(poller, events, EVENTS_MAX, -1);
    for (int i = 0; i < ready; i++) {
      struct connection *c = events[i].data.ptr;
      if (c == NULL) {
        c = calloc(1, sizeof *c);
        c->fd = accept(listener, NULL, NULL);
        epoll_ctl(poller, EPOLL_CTL_ADD, c->fd, &(struct epoll_event){.events = EPOLLIN, .data.ptr = c});
      } else if (!serve(c)) {
        close(c->fd);
        free(c);
      }
    }
  }
}
