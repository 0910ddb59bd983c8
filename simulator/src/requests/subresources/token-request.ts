import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { invalid, invalidObject } from "../../base/field-error.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import { bodyTypeOf } from "../body/body-type.ts";
import { decodeWriteRequest } from "../body/object-body.ts";
import { requireLive } from "../call/identity.ts";
import type { CallResult, ObjectCall } from "../call/object-call.ts";

const TOKEN_REQUEST = { group: "authentication.k8s.io", version: "v1", kind: "TokenRequest" };
const DEFAULT_AUDIENCE = "https://kubernetes.default.svc";
const EXPIRATION_SECONDS_MIN = 600;
const EXPIRATION_SECONDS_MAX = 2 ** 32;
const DEFAULT_EXPIRATION_SECONDS = 3_600;

/**
 * Handles a `POST` to a service account's `token`. The token is a dummy that authenticates nothing.
 * @throws {StatusError}
 */
export function requestToken(call: ObjectCall, context: ClusterContext): CallResult {
  const { object, warnings } = decodeWriteRequest(call, bodyTypeOf(TOKEN_REQUEST), context);
  const account = requireLive(call, context);
  const seconds = numberAt(object, "spec", "expirationSeconds") ?? DEFAULT_EXPIRATION_SECONDS;
  checkExpiration(seconds);
  const audiences = listAt(object, "spec", "audiences");
  const body: JsonObject = {
    ...object,
    metadata: {
      name: call.name,
      namespace: call.namespace,
      uid: textAt(account, "metadata", "uid") ?? "",
      creationTimestamp: formatTimestamp(context.now()),
    },
    spec: {
      ...objectAt(object, "spec"),
      audiences: audiences.length === 0 ? [DEFAULT_AUDIENCE] : audiences,
      expirationSeconds: seconds,
      boundObjectRef: objectAt(object, "spec", "boundObjectRef") ?? null,
    },
    status: {
      token: `embedded-${context.randomString(32)}`,
      expirationTimestamp: formatTimestamp(context.now() + seconds * 1_000),
    },
  };
  return { code: 201, body, warnings };
}

function checkExpiration(seconds: number): void {
  if (seconds >= EXPIRATION_SECONDS_MIN && seconds <= EXPIRATION_SECONDS_MAX) return;
  const limit =
    seconds < EXPIRATION_SECONDS_MIN ? "less than 10 minutes" : "larger than 2^32 seconds";
  throw invalidObject({ ...TOKEN_REQUEST, name: "" }, [
    invalid("spec.expirationSeconds", seconds, `may not specify a duration ${limit}`),
  ]);
}
