/* Asks the C library for the IPv4 address of each name. test/e2e/networking/services.test.ts builds it with musl, whose resolver
 * differs from that of glibc. */
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>

int main(int count, char **names) {
  for (int at = 1; at < count; at++) {
    struct addrinfo *found = NULL;
    char text[INET_ADDRSTRLEN] = "";
    int fault = getaddrinfo(names[at], NULL, NULL, &found);
    for (struct addrinfo *one = found; one != NULL && text[0] == '\0'; one = one->ai_next) {
      if (one->ai_family == AF_INET)
        inet_ntop(AF_INET, &((struct sockaddr_in *)one->ai_addr)->sin_addr, text, sizeof text);
    }
    printf("%s\n", fault == 0 ? text : gai_strerror(fault));
  }
  return 0;
}
