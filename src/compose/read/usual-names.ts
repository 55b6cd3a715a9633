/**
 * Default Compose file names, in order of precedence. Kept separate from the reader, which most commands do not load.
 */
export const usualNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
