/**
 * gRPC reports early failures with a headers-only response. The relay uses HTTP/1.1, which would add an empty body and
 * leave the client waiting for trailers. Such a response therefore crosses the relay as a 204, which has no body.
 */
const isOnlyHead =
  "{ res.hdr(grpc-status) -m found } { res.fhdr(content-type) -m reg '^application/grpc($|[+;])' }";

export const grpcIntoRelay = `http-response set-status 204 if { status 200 } ${isOnlyHead}`;
export const grpcOutOfRelay = `http-response set-status 200 if { status 204 } ${isOnlyHead}`;
