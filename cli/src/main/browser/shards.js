/** Replaces the shards view in the simulation, which has one group and no shards. */
export class ShardsView {
  hide() {}
  showKey() {}
  showPlan() {}
}
