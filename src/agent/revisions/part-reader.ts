import { gunzipSync } from "node:zlib";
import pLimit from "p-limit";
import { textAt } from "../../core/model/object/json.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { readOrUnreadable } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { partObjectOf, type StoreIndex } from "./index-secret.ts";
import { bytesAt, PART_KEY, partRefOf } from "./secrets.ts";

/** The size limit of one part before it is compressed. */
export const PART_TEXT_MIB_MAX = 128;

const REQUESTS_MAX = 8;

/** A part cannot be used. The message names its Secret and the cause. */
export class DamagedPartError extends Error {
  readonly partId: string;

  constructor(partId: string, message: string) {
    super(message);
    this.partId = partId;
  }
}

export function hasPart({ live, slices }: StoreIndex, id: string): boolean {
  return Object.hasOwn(slices, id) || textAt(live, "data", id) !== undefined;
}

/** The authenticated text of a part. @throws {DamagedPartError | ClusterError} */
export async function readPart(
  index: StoreIndex,
  id: string,
  { ports }: StackSetup,
): Promise<string> {
  const refs = index.slices[id]?.map((suffix) => partRefOf(index.ref, suffix)) ?? [];
  const slices = refs.length === 0 ? [bytesAt(index.live, id)] : [];
  for (const ref of refs) {
    const secret = await readOrUnreadable(ports.agentCluster, ref);
    if (secret.kind === "unreadable") throw new DamagedPartError(id, secret.reason);
    if (secret.kind !== "present") {
      throw new DamagedPartError(id, `${objectKey(ref.id)} is missing`);
    }
    slices.push(bytesAt(secret.object, PART_KEY));
  }
  const text = decompress(Buffer.concat(slices));
  if (text !== undefined && index.keys?.isSame(partObjectOf(text), id) === true) return text;
  const name = objectKey((refs[0] ?? index.ref).id);
  throw new DamagedPartError(id, `${name} is damaged, or was not written by Lockstep`);
}

function decompress(bytes: Buffer): string | undefined {
  try {
    return String(gunzipSync(bytes, { maxOutputLength: PART_TEXT_MIB_MAX * 2 ** 20 }));
  } catch {
    return undefined;
  }
}

/** Maps with few requests at a time. It lets all of them end before it throws. */
export async function mapLimited<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const limit = pLimit(REQUESTS_MAX);
  let failure: { readonly error: unknown } | undefined;
  const results = items.map(async (item) =>
    limit(async () => {
      if (failure !== undefined) throw failure.error;
      return work(item).catch((error: unknown) => {
        failure ??= { error };
        throw error;
      });
    }),
  );
  await Promise.allSettled(results);
  return Promise.all(results);
}
