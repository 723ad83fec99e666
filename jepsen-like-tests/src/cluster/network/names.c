/* A name server for one process, loaded with LD_PRELOAD. The name 127-0-0-5.quorate.test has the address 127.0.0.5.
 * QUORATE_TEST_NAME_SERVER names a file with a delay in milliseconds. A negative delay makes look-ups fail.
 * All other names go to the C library. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

typedef int (*look_up)(const char *, const char *, const struct addrinfo *, struct addrinfo **);

static long delay_ms(void) {
    long ms = 0;
    FILE *setting = fopen(getenv("QUORATE_TEST_NAME_SERVER"), "r");
    if (setting) {
        if (fscanf(setting, "%ld", &ms) != 1) ms = 0;
        fclose(setting);
    }
    return ms;
}

int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **result) {
    look_up library = (look_up)dlsym(RTLD_NEXT, "getaddrinfo");
    unsigned part[4];
    char domain[16], address[16];
    int parts = name ? sscanf(name, "%3u-%3u-%3u-%3u.%15s", part, part + 1, part + 2, part + 3, domain) : 0;
    if (parts != 5 || strcmp(domain, "quorate.test") != 0) return library(name, port, hints, result);

    long ms = delay_ms();
    if (ms < 0) return EAI_AGAIN;
    struct timespec delay = {ms / 1000, ms % 1000 * 1000000};
    nanosleep(&delay, NULL);
    snprintf(address, sizeof address, "%u.%u.%u.%u", part[0], part[1], part[2], part[3]);
    return library(address, port, hints, result);
}
