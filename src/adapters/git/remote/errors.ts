import { Errors } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { DamagedStoreError } from "../store/errors.ts";
import type { Remote } from "./advertised-refs.ts";

const MESSAGE_LENGTH_MAX = 500;
const PROTOCOL_ERRORS = [Errors.SmartHttpError, Errors.EmptyServerResponseError, Errors.ParseError];
const CORRUPTION_ERRORS = [Errors.InternalError, Errors.NotFoundError];

/** Translates an error of isomorphic-git. Unknown errors are returned unchanged. */
export function translateGitError(error: unknown, { url, mask }: Remote): unknown {
  if (error instanceof SourceError || !(error instanceof Error)) return error;
  const maskedText = mask(error.message).replace(/\s+/g, " ").slice(0, MESSAGE_LENGTH_MAX);
  if (PROTOCOL_ERRORS.some((kind) => error instanceof kind)) {
    return new SourceError(
      "not-found",
      `${url}: the response is not from a Git server; check source.url: ${maskedText}`,
    );
  }
  if (error instanceof Errors.RemoteCapabilityError) {
    return new SourceError("unsupported", `${url}: the server does not support shallow clones`);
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
