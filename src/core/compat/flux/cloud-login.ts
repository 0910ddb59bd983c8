import type { MissingLogin, StackConfig } from "../../config/agent-config.ts";
import { checkHostAndPort, findCredentials } from "../../config/values/network.ts";
import { inConfiguration, type Problem } from "../../model/base/problem.ts";
import { textAt, valueAt } from "../../model/object/json.ts";
import type { ToolObject } from "../tool.ts";
import { inlineRepositoryOf } from "./inline-repository.ts";

/**
 * For each `spec.provider` of a registry, the image's Docker credential helper and the cloud's own hosts.
 * Source: `registryPattern` in auth/{aws,azure,gcp}/provider.go of github.com/fluxcd/pkg.
 */
export const CLOUDS = [
  {
    provider: "aws",
    helper: "ecr-login",
    hosts: /^\d+\.dkr[.-]ecr(?:-fips)?\.[\w-]+\.(?:amazonaws\.(?:com|com\.cn|eu)|on\.aws)$/,
  },
  { provider: "azure", helper: "acr-env", hosts: /\.azurecr\.(?:io|cn|de|us)$/ },
  { provider: "gcp", helper: "gcr", hosts: /(?:^|\.)gcr\.io$|-docker\.pkg\.dev$/ },
] as const;

/**
 * Set if Flux logs in to a source's registry with the pod's cloud identity, and `source.credentials` has
 * no entry for it. Only an administrator can add one.
 */
export function findMissingLogin(
  { tool, body }: ToolObject,
  { remotes }: StackConfig,
): MissingLogin | undefined {
  const spec = inlineRepositoryOf(body) ?? body["spec"];
  const { helper } = CLOUDS.find((each) => each.provider === textAt(spec, "provider")) ?? {};
  const [, host = ""] = /^oci:\/\/([^/]+)/.exec(textAt(spec, "url") ?? "") ?? [];
  const server = checkHostAndPort(host);
  const hasSecret = valueAt(spec, "secretRef", "name") !== undefined;
  if (tool !== "flux" || helper === undefined || !server.ok || hasSecret) return undefined;
  return findCredentials(remotes.credentials, server.value) ? undefined : { host, helper };
}

export function describeMissingLogin({ host, helper }: MissingLogin): Omit<Problem, "where"> {
  return {
    what: `Flux logs in to ${host} with a cloud identity, and source.credentials has no entry for it`,
    ...inConfiguration(`{ host: ${host}, helper: ${helper} } in source.credentials`),
  };
}
