import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { loadKubernetesTypes } from "../../../simulator/src/schema/kubernetes-types.ts";
import { isJsonObject, textAt } from "../../../src/core/model/object/json.ts";

// Writes `simulator/src/api/protobuf/wire-fields.json`, which has the Protocol Buffers field
// numbers of each type that the simulator serves.

const OUTPUT_PATH = join(
  import.meta.dirname,
  "../../../simulator/src/api/protobuf/wire-fields.json",
);
const OUTPUT_MAX_BYTES = 8 * 1024 * 1024;

const rows: unknown = JSON.parse(
  execFileSync("go", ["run", "./go-wire"], {
    cwd: join(import.meta.dirname, "go-tools"),
    encoding: "utf8",
    maxBuffer: OUTPUT_MAX_BYTES,
  }),
);
if (!isJsonObject(rows)) throw new Error("the answer is no JSON object");

/** The served types and the types embedded in them, which a row lists as `NUMBER:>TYPE`. */
const names = new Set(loadKubernetesTypes().names);
for (const name of names) {
  for (const [, embeddedType] of (textAt(rows, name) ?? "").matchAll(/:>(\S+)/g)) {
    if (embeddedType !== undefined) names.add(embeddedType);
  }
}
const lines = [...names]
  .filter((name) => (textAt(rows, name) ?? "") !== "")
  .toSorted()
  .map((name) => `${JSON.stringify(name)}:${JSON.stringify(rows[name])}`);
writeFileSync(OUTPUT_PATH, `{\n${lines.join(",\n")}\n}\n`);
process.stdout.write(`${lines.length} types in ${OUTPUT_PATH}\n`);
