import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { translateApiError } from "../../../src/adapters/kubernetes/http/api-errors.ts";
import type { ClusterError } from "../../../src/core/model/base/errors.ts";
import {
  isJsonObject,
  type JsonObject,
  numberAt,
  textAt,
} from "../../../src/core/model/object/json.ts";

/** A recorded error response of kube-apiserver 1.34. */
export interface ApiErrorFixture {
  readonly status: number;
  /** The Retry-After header. */
  readonly retryAfter: string | undefined;
  readonly body: JsonObject;
}

const FOLDER = join(import.meta.dirname, "../../fixtures/refusals");

export function readApiError(name: string): ApiErrorFixture {
  const fixture: unknown = JSON.parse(readFileSync(join(FOLDER, `${name}.json`), "utf8"));
  if (!isJsonObject(fixture)) throw new Error(`${name} is no fixture`);
  const { body } = fixture;
  return {
    status: numberAt(fixture, "status") ?? 0,
    retryAfter: textAt(fixture, "retryAfter"),
    body: isJsonObject(body) ? body : { message: (textAt(fixture, "body") ?? "").trim() },
  };
}

export function allApiErrors(): readonly ApiErrorFixture[] {
  return readdirSync(FOLDER).map((file) => readApiError(file.replace(".json", "")));
}

/** Translates the response as the product does, for an object `X/ns/a`. */
export function translate(
  { status, body, retryAfter }: ApiErrorFixture,
  { isSecret }: { readonly isSecret: boolean },
): ClusterError {
  const retryAfterMs = retryAfter === undefined ? undefined : Number(retryAfter) * 1_000;
  return translateApiError({ status, body, retryAfterMs }, { what: "X/ns/a", isSecret });
}
