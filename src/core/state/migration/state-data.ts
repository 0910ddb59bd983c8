import {
  isJsonList,
  isJsonObject,
  type JsonObject,
  parseJson,
  parseStrictJson,
} from "../../model/object/json.ts";
import { type RolloutRecord, rolloutRecordSchema } from "../status/rollout-record.ts";
import { type StackStatus, statusDocumentSchema } from "../status/status-document.ts";

/** The `data` of a state ConfigMap. */
export type StateData = Readonly<Record<string, string>>;

export function toStateData(data: JsonObject = {}): StateData {
  return Object.fromEntries(
    Object.entries(data).flatMap(([key, text]) => (typeof text === "string" ? [[key, text]] : [])),
  );
}

/** The JSON object under a key. It is empty if the key is missing or damaged. */
export function recordIn(data: StateData, key: string): JsonObject {
  const json = parseJson(data[key] ?? "");
  return isJsonObject(json) ? json : {};
}

export function statusIn(data: StateData): StackStatus | undefined {
  const json = parseStrictJson(data["status.json"] ?? "")?.value;
  return statusDocumentSchema.safeParse(json).data?.stacks[0];
}

export function mapStatus(
  data: StateData,
  change: (status: StackStatus) => StackStatus,
): StateData {
  const status = statusIn(data);
  return status ? { ...data, "status.json": JSON.stringify({ stacks: [change(status)] }) } : data;
}

/** The stack's own rollouts, newest first. */
export function rolloutsIn(data: StateData): readonly RolloutRecord[] {
  return (data["rollouts"] ?? "").split("\n").flatMap((line) => parseRollout(line) ?? []);
}

/** Changes each rollout. A damaged line stays as it is. */
export function mapRollouts(
  data: StateData,
  change: (record: RolloutRecord, index: number) => RolloutRecord,
): StateData {
  const histories = ["rollouts", "childRollouts", "observedRollouts"].flatMap((key) => {
    const lines = data[key]?.split("\n").map((line, index) => {
      const record = parseRollout(line);
      return record === undefined ? line : JSON.stringify(change(record, index));
    });
    return lines === undefined ? [] : [[key, lines.join("\n")] as const];
  });
  return { ...data, ...Object.fromEntries(histories) };
}

/** Changes the drifts that the key `offers` has for the pull request. */
export function mapOffers(
  data: StateData,
  change: (drifts: readonly JsonObject[]) => readonly JsonObject[],
): StateData {
  const { offers, ...record } = recordIn(data, "offers");
  if (!isJsonList(offers)) return data;
  const changed = change(offers.filter(isJsonObject));
  return { ...data, offers: JSON.stringify({ ...record, offers: changed }) };
}

function parseRollout(line: string): RolloutRecord | undefined {
  return rolloutRecordSchema.safeParse(parseJson(line)).data;
}
