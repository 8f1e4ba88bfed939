/** Reads the "host:port" addresses of coordinators and etcd members. */

/** The host name or IP address, without the brackets of an IPv6 address. */
export function hostOf(address: string): string {
  return address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '')
}
