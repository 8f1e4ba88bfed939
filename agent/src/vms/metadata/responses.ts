/**
 * Builds the metadata service's responses: cloud-init's NoCloud files, and the commonly used EC2
 * keys.
 */
import type { Guest } from './guests.ts'

interface Told {
  readonly 'instance-id'?: string
  readonly 'public-keys'?: readonly string[]
}

/** The response to a guest's request; undefined for an unknown path. */
export function metadataResponse(guest: Guest, url: string): string | undefined {
  const path = url.replace(/[?#].*/s, '').replace(/^\/(latest|20\d\d-\d\d-\d\d)\//, '/latest/')
  const answers = answersFor(guest)
  return answers.get(path) ?? answers.get(`${path}/`)
}

function answersFor({ address, files, macAddress, name }: Guest): ReadonlyMap<string, string> {
  const told = JSON.parse(files['meta-data'] ?? '{}') as Told
  const keys = told['public-keys'] ?? []
  const facts = new Map([
    ['instance-id', told['instance-id'] ?? name],
    ['local-hostname', name],
    ['hostname', name],
    ['local-ipv4', address],
    ['mac', macAddress],
    ...keys.flatMap((key, index): [string, string][] => [
      [`public-keys/${index}/openssh-key`, key],
    ]),
  ])

  const names = [...facts.keys()].filter((key) => !key.includes('/'))
  const listing = [...names, ...(keys.length > 0 ? ['public-keys/'] : [])].join('\n')
  const user = files['user-data']
  return new Map([
    ['/', 'latest/\n'],
    ['/latest/', `meta-data/\n${user === undefined ? '' : 'user-data\n'}`],
    ['/latest/meta-data/', listing],
    ['/latest/meta-data/public-keys/', keys.map((_, index) => `${index}=key`).join('\n')],
    ...[...facts].map(([key, value]): [string, string] => [`/latest/meta-data/${key}`, value]),
    ...(user === undefined ? [] : [['/latest/user-data', user] as [string, string]]),
    ...Object.entries(files).map(([file, text]): [string, string] => [`/${file}`, text]),
  ])
}
