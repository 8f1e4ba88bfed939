/** Marks of what we made, in `external_ids`: what has none is not ours. */

/** Uid of what it was made for. */
export const UID_KEY = 'keelson-uid'
/** Uid of the cluster. */
export const CLUSTER_KEY = 'keelson-cluster'
