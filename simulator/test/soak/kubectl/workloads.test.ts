import { talkWithKubectl } from "../../../../test/support/kubectl/talk-with-kubectl.ts";

talkWithKubectl("workloads");
// It drains the node, so it needs its own cluster.
talkWithKubectl("nodes");
