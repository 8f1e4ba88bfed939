/** The `external_ids` keys that tag OVSDB rows as Keelson's. Rows without them are unmanaged. */

/** Uid of what it was made for. */
export const UID_KEY = 'keelson-uid'
/** Uid of the cluster. */
export const CLUSTER_KEY = 'keelson-cluster'
