/** The files that Compose looks for, in its order. Apart from the reader, which most commands do not load. */
export const usualNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
