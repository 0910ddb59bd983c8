import { type JsonObject, objectAt } from "../../../object/json.ts";
import { idOf } from "../../../object/live-object.ts";
import type { RolloutReading } from "../../reading.ts";
import { isRecord } from "./kind-roles.ts";

/** What another system hands out when it has taken an object. */
const IDENTIFIER = /(?:^id|^arn|Id|ID|Arn|ARN)$/;
const DETAIL = /(?:^name|^url|Name|URL|Url|[Hh]ash|[Cc]hecksum|^last(?:Sync|Update|Applied)\w*)$/;

/** Whether a status without any sign shows that the operator has done all that it will ever report. */
export function isReceipt({ object, facts: { statusSchema } }: RolloutReading): boolean {
  const status = objectAt(object, "status") ?? {};
  if (reportsOnlyVersion(status)) return true;
  const keys = Object.keys(status);
  const isFilledIn = Object.values(status).every(
    (value) =>
      (typeof value === "string" && value !== "") || (typeof value === "number" && value > 0),
  );
  // Where no schema rules out that conditions will follow, only a kind with nothing to start is trusted.
  const isAllThereIs =
    statusSchema === undefined || statusSchema.isOpen
      ? isRecord(idOf(object).kind)
      : statusSchema.fields.every(isReceiptField);
  return isAllThereIs && isFilledIn && keys.every(isReceiptField) && keys.some(isProof);
}

/** For a status that says nothing else, a running version is the positive sign. Version gates compare it. */
function reportsOnlyVersion(status: JsonObject): boolean {
  const { version, observedGeneration: _, ...rest } = status;
  return typeof version === "string" && version !== "" && Object.keys(rest).length === 0;
}

/** An outdated generation never gets here. */
function isProof(key: string): boolean {
  return key === "observedGeneration" || IDENTIFIER.test(key);
}

function isReceiptField(key: string): boolean {
  return isProof(key) || (DETAIL.test(key) && !/Error|Fail|Status|State|Result/.test(key));
}
