import { writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { programPath } from "../support/real/programs.ts";
import { earlierAgentImage, IMAGES } from "./images/built-images.ts";
import { hashTagOf, SHOP_VERSIONS, shopImage } from "./images/small-images.ts";
import { findObstacle } from "./node/contained-node.ts";
import { Cluster } from "./support/cluster.ts";
import { createRepository } from "./support/git-server.ts";
import { openTestBed } from "./support/test-bed.ts";

// `npm run testbed:cluster`: runs a contained node with the images and a Git server until Ctrl-C.
const obstacle = findObstacle();
if (obstacle !== undefined) throw new Error(`Cannot start a node: ${obstacle}`);
const earlierArchive = await earlierAgentImage();
const { bed, node, close } = await openTestBed();
try {
  if (node === undefined) throw new Error("Unset LOCKSTEP_TEST_CLUSTER: this starts its own node");
  const interrupted = new Promise((resolve) => {
    process.on("SIGINT", resolve).on("SIGTERM", resolve);
  });
  const { access, admin, git } = bed;
  const cluster = new Cluster(access, admin);
  await cluster.loadImage(earlierArchive);
  const repository = await createRepository(cluster, git, "shop");
  await cluster.api.close();
  for (const [name, text] of Object.entries(git.files)) {
    await writeFile(join(access.folder, name), text, { mode: 0o600 });
  }
  const programs = (["kubectl", "helm", "kustomize", "sops"] as const).map(programPath);
  const variables = [
    `PATH="${programs.map(dirname).join(":")}:$PATH"`,
    `KUBECONFIG=${node.kubeconfig}`,
    `GIT_TOKEN=${repository.token}`,
    `GIT_SSL_CAINFO=${join(access.folder, "ca.crt")}`,
  ];
  const shell = join(node.folder, "shell");
  const script = `#!/bin/sh\nexport ${variables.join(" ")}\nexec ${node.enter} bash "$@"\n`;
  await writeFile(shell, script, { mode: 0o700 });
  process.stdout.write(`
A real node runs, with no route out and no DNS. Ctrl-C removes it. Its logs are in ${node.folder}.

  ${shell} [-c COMMAND]
      A shell in the node's network, with kubectl, helm, KUBECONFIG and GIT_TOKEN. It reaches Git, Services and pods.
  export KUBECONFIG=${node.kubeconfig}
      Works in any other shell, also for port-forward.

Images:   ${IMAGES.agent} (this checkout), ${IMAGES.earlierAgent}, registry.example/busybox:1,
          ${shopImage(`{${SHOP_VERSIONS.join(",")}}`)} (with the argument db or api; serves / and /ready on 8080)
          The same versions have the tags ${SHOP_VERSIONS.map(hashTagOf).join(", ")}.
          Add one with: ${node.loadImage} ARCHIVE
Git:      ${repository.httpsUrl} (empty; any user, with the password $GIT_TOKEN)
          ${repository.sshUrl}
          ca.crt, identity and known_hosts are in ${access.folder}
          Add a repository with: kubectl -n ${git.pod.namespace} exec git -- sh /server/create-repository.sh NAME TOKEN

`);
  await interrupted;
  process.stdout.write("stopping\n");
} finally {
  await close();
}
