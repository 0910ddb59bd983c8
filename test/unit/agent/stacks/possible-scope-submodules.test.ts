import { expect, test } from "vitest";
import { PossibleScopeReader } from "../../../../src/agent/stacks/possible-scope-reader.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";

test.each([
  ["lib/web", false],
  ["db", false],
  ["web", true],
  [".", true],
])("whether it is known what a broken stack at %s could own: %s", async (path, isKnown) => {
  const source = new FakeSource();
  const link = { submodule: "1" };
  const commit = source.commit({ lib: link, "db/chart": link, "web/a.yaml": "" });
  const input = {
    commit,
    paths: [path],
    declarations: [],
    namespaces: [],
    hasUnknownNames: false,
    isDamaged: false,
    isOtherRepository: false,
  };
  const [reader, stack] = [new PossibleScopeReader(), {}];
  await reader.read(stack, input, () => source);
  expect(reader.get(stack, input)).toMatchObject({ isUnread: !isKnown, hasUnknownNames: !isKnown });
});
