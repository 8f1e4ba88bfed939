/**
 * Builds the metadata service's responses: cloud-init's NoCloud files, and the commonly used EC2
 * keys.
 */
import type { Guest } from './guests.ts'

interface NoCloudMetadata {
  readonly 'instance-id'?: string
  readonly 'public-keys'?: readonly string[]
}

/** The response to a guest's request; undefined for an unknown path. */
export function metadataResponse(guest: Guest, url: string): string | undefined {
  // Drop the query string, and treat every dated EC2 API version as "latest".
  const path = url.replace(/[?#].*/s, '').replace(/^\/(latest|20\d\d-\d\d-\d\d)\//, '/latest/')
  const responses = responsesByPath(guest)
  return responses.get(path) ?? responses.get(`${path}/`)
}

/**
 * Builds all of a guest's metadata responses, by URL path: EC2-style keys and directory listings
 * under /latest, and cloud-init's NoCloud files at the root.
 */
function responsesByPath({ address, files, macAddress, name }: Guest): ReadonlyMap<string, string> {
  const metadata = JSON.parse(files['meta-data'] ?? '{}') as NoCloudMetadata
  const publicKeys = metadata['public-keys'] ?? []
  const ec2Values = new Map([
    ['instance-id', metadata['instance-id'] ?? name],
    ['local-hostname', name],
    ['hostname', name],
    ['local-ipv4', address],
    ['mac', macAddress],
  ])

  for (const [index, key] of publicKeys.entries()) {
    ec2Values.set(`public-keys/${index}/openssh-key`, key)
  }

  const topLevelKeys = [...ec2Values.keys()].filter((key) => !key.includes('/'))
  const listing = [...topLevelKeys, ...(publicKeys.length > 0 ? ['public-keys/'] : [])].join('\n')
  const userData = files['user-data']

  // First the directory listings, then the values and files.
  const responses = new Map<string, string>([
    ['/', 'latest/\n'],
    ['/latest/', `meta-data/\n${userData === undefined ? '' : 'user-data\n'}`],
    ['/latest/meta-data/', listing],
    ['/latest/meta-data/public-keys/', publicKeys.map((_, index) => `${index}=key`).join('\n')],
  ])

  for (const [key, value] of ec2Values) responses.set(`/latest/meta-data/${key}`, value)
  if (userData !== undefined) responses.set('/latest/user-data', userData)

  for (const [file, text] of Object.entries(files)) responses.set(`/${file}`, text)
  return responses
}
