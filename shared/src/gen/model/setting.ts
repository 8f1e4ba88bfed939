// Made of keelson/v1/setting.proto by `make gen`.

/** A cluster setting. Values are text, such as "on", "4" or "1h30m". */
export interface Setting {
  /** Name, such as "replication.heal-after". */
  readonly name: string
  /** The value in effect. */
  readonly value: string
  /** The value in a new cluster. */
  readonly defaultValue: string
  /** What the setting controls. */
  readonly description: string
  /** The valid values in words, such as "a number from 1 to 64". */
  readonly accepts: string
  /** All valid values; empty if they cannot be listed. */
  readonly choices: readonly string[]
}

/** Addresses that tenants may reach. */
export interface AllowedDestination {
  /** Subnet, such as "10.0.0.20/32". */
  readonly cidr: string
  /** TCP and UDP port; 0 allows all traffic. */
  readonly port: number
}

/** What tenants' VMs and pods may reach outside the cluster. */
export interface TenantEgress {
  /** Private ranges and the nodes' subnets, as CIDRs. */
  readonly blocked: readonly string[]
  /** Exceptions from blocked. */
  readonly allowed: readonly AllowedDestination[]
}
