import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { fluxObject } from "../../../support/stack/flux-objects.ts";

/** Runs `init` on a repository with one HelmRelease for each of these specs of an OCIRepository. */
async function init(...sources: readonly JsonObject[]) {
  const fake = openFakeStack();
  const objects = sources.flatMap((spec, index) => [
    fluxObject("OCIRepository", `s${index}`, spec),
    fluxObject("HelmRelease", `r${index}`, {
      chartRef: { kind: "OCIRepository", name: `s${index}` },
    }),
  ]);
  fake.source.commit({ "prod/all.yaml": objects.map((each) => stringify(each)).join("---\n") });
  const commandLine = "init https://git.example/team/fleet.git --path prod --dry-run --from flux";
  const { stdout, stderr } = await runFakeCommand(fake, commandLine);
  return { stdout, stderr, stack: parse(stdout).stacks[0] };
}

test("init advises a trusted root for a signature by identity, and skips no check", async () => {
  const { stack, stderr } = await init({ url: "oci://a.example/one", verify: {} });
  expect(stderr).toContain("set source.trustedRootFile");
  expect([stack.children, stack.source.allowUnpinned]).toEqual([{ from: ["flux"] }, undefined]);
});

test("init names a helper once for each registry that has a cloud provider and no Secret", async () => {
  const { stack, stdout } = await init(
    { url: "oci://a.example/one", provider: "aws" },
    { url: "oci://a.example/two", provider: "aws" },
    { url: "oci://b.example:5000/one", provider: "azure" },
    { url: "oci://c.example/one", provider: "gcp" },
    { url: "oci://d.example/one", provider: "gcp", secretRef: { name: "login" } },
    { url: "oci://e.example/one", provider: "generic" },
  );
  expect(stack.source.credentials).toEqual([
    { host: "a.example", helper: "ecr-login" },
    { host: "b.example:5000", helper: "acr-env" },
    { host: "c.example", helper: "gcr" },
  ]);
  expect(stdout).toContain("credentials: # these hosts get the pod's cloud identity");
});

test("init warns of a host that would get a cloud identity, and is not that cloud's", async () => {
  const { stderr } = await init(
    { url: "oci://123456789012.dkr.ecr.eu-west-1.amazonaws.com/a", provider: "aws" },
    { url: "oci://team.azurecr.io/a", provider: "azure" },
    { url: "oci://europe-docker.pkg.dev/a", provider: "gcp" },
    { url: "oci://gcr.io.example/a", provider: "gcp" },
  );
  expect(stderr.match(/[\w.-]+(?= is not a known registry)/g)).toEqual(["gcr.io.example"]);
});

test("init advises children.accept for an unknown field, and does not set it", async () => {
  const { stack, stderr } = await init({ url: "oci://a.example/one", prune: true });
  expect(stderr).toContain("set children.accept: [OCIRepository.spec.prune]");
  expect(stack.children).toEqual({ from: ["flux"] });
});
