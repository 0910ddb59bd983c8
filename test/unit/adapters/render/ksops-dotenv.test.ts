import { expect, test } from "vitest";
import { parseDotenv } from "../../../../src/adapters/render/kustomize/ksops-dotenv.ts";

test.each([
  ["# note\nexport A = b c # note\nB=\n", { A: "b c", B: "" }],
  ["A=b#c\r\nB: d=e", { A: "b#c", B: "d=e" }],
  [String.raw`A="b\n\"c\" #" # note`, { A: 'b\n"c" #' }],
  [String.raw`A='b\n$C'`, { A: String.raw`b\n$C` }],
  ["A=b\nB=$A-$HOME-\\$A-$a", { A: "b", B: "b--$A-$a" }],
])("reads %j as KSOPS does", (text, values) => {
  expect(Object.fromEntries(parseDotenv("a.env", text))).toEqual(values);
});

test("limits the size of expanded variables", () => {
  expect(() => parseDotenv("a.env", `A=a\n${"A=$A$A\n".repeat(21)}`)).toThrow("1 MiB");
});

test.each(['A="hunter2', "hunter2"])("rejects %j without quoting it", (text) => {
  expect(() => parseDotenv("a.env", text)).toThrow(/^(?!.*hunter2).*invalid line/);
});
