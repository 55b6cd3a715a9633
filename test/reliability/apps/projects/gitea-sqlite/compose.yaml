x-skep:
  failover: ${FAILOVER}

services:
  server:
    image: skep-test/gitea:1
    restart: always
    environment:
      - GITEA__security__INSTALL_LOCK=true
    volumes:
      - ./gitea:/data
      - /etc/timezone:/etc/timezone:ro
      - /etc/localtime:/etc/localtime:ro
    ports:
      - '3001:3000'
