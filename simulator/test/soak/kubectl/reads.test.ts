import { testTranscripts } from "../../../../test/support/kubectl/talk-with-kubectl.ts";

testTranscripts("reads");
