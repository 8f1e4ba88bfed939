/** Resolves where a Helm chart is fetched from: upstream, a mirror, or the user's own registry. */

/** Where a chart is. */
export interface ChartLocation {
  readonly url: string
  readonly kind: 'GitRepository' | 'HelmRepository'
  /** Whether it speaks without encryption. */
  readonly insecure: boolean
}

/** Where an address is, or its copy: "https://mirror/charts.io" for "https://charts.io". */
export function resolveChartLocation(address: string, mirror: string): ChartLocation {
  const kind = address.endsWith('.git') ? 'GitRepository' : 'HelmRepository'
  const [, scheme = '', path = ''] = /^(\w+):\/\/(.+)$/.exec(address) ?? []
  if (mirror === '') return { kind, url: address, insecure: false }

  const [, given, host = ''] = /^(?:(\w+):\/\/)?(.+?)\/*$/.exec(mirror) ?? []
  const insecure = given === 'http'
  const used = scheme === 'oci' ? scheme : insecure ? 'http' : 'https'
  return { kind, url: `${used}://${host}/${path}`, insecure }
}

/** The OCI registry "host:port/path". The prefix "http://" disables TLS. */
export function registryLocation(registry: string): ChartLocation {
  const url = `oci://${registry.replace(/^\w+:\/\//, '')}`
  return { kind: 'HelmRepository', url, insecure: registry.startsWith('http://') }
}
