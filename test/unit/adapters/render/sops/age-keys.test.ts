import { expect, test } from "vitest";
import { readAgeKeys } from "../../../../../src/adapters/render/sops/age-keys.ts";

const [ACTIVE, RETIRED] = ["AGE-SECRET-KEY-1ACTIVE", "AGE-SECRET-KEY-1RETIRED"];

test.each(["\n", "\r\n"])(
  "a key in a comment is masked, but not used (line end %j)",
  async (end) => {
    const text = ["# public key: age1abc", `# ${RETIRED}`, ACTIVE, ""].join(end);
    const masked: string[] = [];
    const keys = await readAgeKeys(
      { namespace: "shop", name: "sops" },
      {
        readSecret: async () => new Map([["age.agekey", text]]),
        maskSecrets: (values) => masked.push(...values),
      },
    );
    expect({ keys, masked }).toEqual({ keys: ACTIVE, masked: [RETIRED, ACTIVE] });
  },
);
