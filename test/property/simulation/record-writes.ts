// Prints what the agent writes in each scenario, so that two versions can be compared with `diff`.
// Usage: node test/property/simulation/record-writes.ts <simulation> <first seed> <count>
import { hash } from "node:crypto";
import { WRITE_CHANNEL } from "../../support/agent/write-channel.ts";
import * as seeds from "./seeds.ts";

/** The agent's state, Leases and stored revisions. */
const OWN_OBJECT = /\/lockstep[-.][^/]*$/;
/** These count every write of the cluster. */
const COUNTERS = new Set(["resourceVersion", "uid", "managedFields"]);

const [name = "", first = "0", count = "1"] = process.argv.slice(2);
const { play } = new Map(Object.entries(seeds)).get(name.toUpperCase());
let seed = Number(first);

WRITE_CHANNEL.subscribe(({ verb, key, content = null }) => {
  if (OWN_OBJECT.test(key)) return;
  const text = JSON.stringify(content, (field, value) => (COUNTERS.has(field) ? undefined : value));
  process.stdout.write(`${name} ${seed} ${verb} ${key} ${hash("sha1", text).slice(0, 8)}\n`);
});

for (; seed < Number(first) + Number(count); seed += 1) {
  const { violations } = await play(seed, { isTraced: false });
  for (const each of violations) process.stdout.write(`${name} ${seed} violation ${each}\n`);
}
