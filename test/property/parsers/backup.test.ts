import { parseBackup } from "../../../src/agent/operations/restore/backup.ts";
import { describeParser, jsonSamples } from "./harness.ts";

describeParser("a backup", {
  parse(text) {
    const parsed = parseBackup(text, "shop.json");
    return parsed.ok ? parsed.value : undefined;
  },
  samples: jsonSamples({
    items: [{ apiVersion: "v1", kind: "Secret", metadata: { name: "db", namespace: "shop" } }],
  }),
});
