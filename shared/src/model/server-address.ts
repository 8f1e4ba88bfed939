/** Reads and writes "host:port" addresses. */

/** The host name or IP address, without the brackets of an IPv6 address. */
export function hostOf(address: string): string {
  return address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '')
}

/** Whether an IP address is unspecified or loopback, so that no other node can connect to it. */
export function isLocalOnlyAddress(address: string): boolean {
  return /^((::ffff:)?(127\.[\d.]+|0\.0\.0\.0)|[0:]*:0*1?)$/i.test(address)
}

/** "host:port", with brackets around an IPv6 address. */
export function endpointOf(address: string, port: number): string {
  return `${address.includes(':') ? `[${address}]` : address}:${port}`
}
