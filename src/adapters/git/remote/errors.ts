import { Errors } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { DamagedStoreError } from "../store/errors.ts";
import { formatServerMessage, type Server } from "../transport/server-message.ts";

const PROTOCOL_ERRORS = [Errors.SmartHttpError, Errors.EmptyServerResponseError, Errors.ParseError];
const CORRUPTION_ERRORS = [Errors.InternalError, Errors.NotFoundError];

/** Whether isomorphic-git got a response that is not from a Git server. */
export function isProtocolError(error: unknown): boolean {
  return PROTOCOL_ERRORS.some((kind) => error instanceof kind);
}

/** Translates an error of isomorphic-git. Unknown errors are returned unchanged. */
export function translateGitError(error: unknown, server: Server): unknown {
  if (error instanceof SourceError || !(error instanceof Error)) return error;
  const { url } = server;
  const maskedText = formatServerMessage(server.mask(error.message));
  if (isProtocolError(error)) {
    return new SourceError(
      "not-found",
      `${url}: the response is not from a Git server; check source.url: ${maskedText}`,
    );
  }
  if (CORRUPTION_ERRORS.some((kind) => error instanceof kind)) {
    return new DamagedStoreError(maskedText, { cause: error });
  }
  // isomorphic-git throws a plain `Error` for a fatal message from the server (side band 3).
  if (error.constructor === Error && !("syscall" in error)) {
    return new SourceError("unreachable", `${url}: the server aborted the transfer: ${maskedText}`);
  }
  return error;
}
