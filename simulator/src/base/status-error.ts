import { type Json, type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { isTerminating } from "../../../src/core/model/object/live-object.ts";

/** The content of an error response, without its status code. */
interface StatusFields {
  /** Such as `NotFound`, `Conflict`, `Invalid`. */
  readonly reason: string;
  readonly message: string;
  /** May have the fields `name`, `group`, `kind`, `uid`, `causes` and `retryAfterSeconds`. */
  readonly details?: JsonObject;
  /** Holds the `continue` token of an expired list. */
  readonly metadata?: JsonObject;
  /** The `Warning` headers collected before the request failed. */
  readonly warnings?: readonly string[];
}

/**
 * An API error, which is sent as a `Status` object.
 * @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/status/
 */
export class StatusError extends Error {
  override readonly name = "StatusError";
  /** The HTTP status code. */
  readonly code: number;
  readonly reason: string;
  readonly details: JsonObject | undefined;
  readonly metadata: JsonObject;
  readonly warnings: readonly string[];

  constructor(code: number, fields: StatusFields) {
    const { reason, message, details, metadata = {}, warnings = [] } = fields;
    super(message);
    this.code = code;
    this.reason = reason;
    this.details = details;
    this.metadata = metadata;
    this.warnings = warnings;
  }

  /** A copy of this error with more warnings. */
  withWarnings(warnings: readonly string[]): StatusError {
    const { code, reason, message, details, metadata } = this;
    return new StatusError(code, {
      reason,
      message,
      metadata,
      ...(details === undefined ? {} : { details }),
      warnings: [...warnings, ...this.warnings],
    });
  }
}

export function toStatus(error: StatusError): JsonObject {
  const details: Json | undefined = error.details;
  return {
    kind: "Status",
    apiVersion: "v1",
    metadata: error.metadata,
    status: "Failure",
    message: error.message,
    ...(error.reason === "" ? {} : { reason: error.reason }),
    ...(details === undefined ? {} : { details }),
    code: error.code,
  };
}

interface NamedResource {
  readonly group: string;
  readonly plural: string;
}

/** Formats a resource for error messages: `deployments.apps`, or `pods` for the core group. */
export function groupResource({ group, plural }: NamedResource): string {
  return group === "" ? plural : `${plural}.${group}`;
}

/** Formats a kind with its group: `Deployment.apps`, or `Pod` for the core group. */
export function groupKind({ group, kind }: { group: string; kind: string }): string {
  return group === "" ? kind : `${kind}.${group}`;
}

/** The `details` of a `Status`. As on the real server, empty fields are omitted. */
export function statusDetails(
  { group, kind, name }: { group: string; kind: string; name: string },
  extra: JsonObject = {},
): JsonObject {
  return {
    ...(name === "" ? {} : { name }),
    ...(group === "" ? {} : { group }),
    ...(kind === "" ? {} : { kind }),
    ...extra,
  };
}

export function badRequest(message: string): StatusError {
  return new StatusError(400, { reason: "BadRequest", message });
}

/** A 500 without a reason, which the server sends for unclassified errors. */
export function unclassifiedError(message: string): StatusError {
  return new StatusError(500, { reason: "", message });
}

/** The error for an object above etcd's size limit. */
export function tooLargeToStore(): StatusError {
  return unclassifiedError("etcdserver: request is too large");
}

/** A 500 with the reason `InternalError`. */
export function internalServerError(message: string): StatusError {
  return new StatusError(500, {
    reason: "InternalError",
    message: `Internal error occurred: ${message}`,
    details: { causes: [{ message }] },
  });
}

export function notFound(resource: NamedResource, name: string): StatusError {
  return new StatusError(404, {
    reason: "NotFound",
    message: `${groupResource(resource)} "${name}" not found`,
    details: statusDetails({ group: resource.group, kind: resource.plural, name }),
  });
}

/** The 404 for an unknown URL path. */
export function noSuchResource(): StatusError {
  return new StatusError(404, {
    reason: "NotFound",
    message: "the server could not find the requested resource",
    details: {},
  });
}

export function methodNotAllowed(): StatusError {
  return new StatusError(405, {
    reason: "MethodNotAllowed",
    message: "the server does not allow this method on the requested resource",
    details: {},
  });
}

export function alreadyExists(resource: NamedResource, existing: JsonObject): StatusError {
  const name = textAt(existing, "metadata", "name") ?? "";
  const prefix = isTerminating(existing) ? "object is being deleted: " : "";
  return new StatusError(409, {
    reason: "AlreadyExists",
    message: `${prefix}${groupResource(resource)} "${name}" already exists`,
    details: statusDetails({ group: resource.group, kind: resource.plural, name }),
  });
}

export function conflict(
  resource: NamedResource,
  { name, detail }: { name: string; detail: string },
): StatusError {
  return new StatusError(409, {
    reason: "Conflict",
    message: `Operation cannot be fulfilled on ${groupResource(resource)} "${name}": ${detail}`,
    details: statusDetails({ group: resource.group, kind: resource.plural, name }),
  });
}

/** The 409 for a stale resourceVersion. */
export function staleVersionConflict(resource: NamedResource, name: string): StatusError {
  return conflict(resource, {
    name,
    detail:
      "the object has been modified; please apply your changes to the latest version and try again",
  });
}

export function forbidden(
  resource: NamedResource,
  { name, detail, causes }: { name: string; detail: string; causes?: readonly JsonObject[] },
): StatusError {
  return new StatusError(403, {
    reason: "Forbidden",
    message: `${groupResource(resource)} "${name}" is forbidden: ${detail}`,
    details: statusDetails(
      { group: resource.group, kind: resource.plural, name },
      causes === undefined ? {} : { causes },
    ),
  });
}

/** The 415 for an unsupported content type. */
export function unsupportedMediaType(accepted: readonly string[]): StatusError {
  return new StatusError(415, {
    reason: "UnsupportedMediaType",
    message: `the body of the request was in an unknown format - accepted media types include: ${accepted.join(", ")}`,
  });
}
