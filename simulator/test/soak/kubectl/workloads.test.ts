import { testTranscripts } from "../../../../test/support/kubectl/talk-with-kubectl.ts";

testTranscripts("workloads");
// It drains the node, so it needs its own cluster.
testTranscripts("nodes");
