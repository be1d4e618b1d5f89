// Responds to every HTTP request on port 80 with its user ID.
#include <netinet/in.h>
#include <stdio.h>
#include <unistd.h>

int main(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 16)) {
        return 1;
    }
    for (;;) {
        char request[4096];
        int connection = accept(listener, NULL, NULL);
        if (read(connection, request, sizeof request) > 0) {
            dprintf(connection, "HTTP/1.0 200 OK\r\n\r\n{\"user\": %d}", getuid());
        }
        close(connection);
    }
}
