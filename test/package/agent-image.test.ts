/** Compares the programs that the agent can call with the packages in its container image. */
import { globSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { PACKAGE_OF } from '../../shared/src/exec/tools.ts'

/** In every Debian image. */
const ESSENTIAL = ['coreutils', 'gzip', 'util-linux']
/** For the features that the Talos page lists as unavailable. */
const OMITTED = {
  'libvirt VMs': ['libvirt-clients', 'swtpm-tools'],
  'Keelson networks': ['bird2', 'ovn-central', 'ovn-host'],
  'Single files from backups': ['guestfish', 'supermin'],
  LLDP: ['lldpd'],
  'Power fencing': ['fence-agents'],
  'Self-fencing without the agent': ['systemd'],
}

const CALL =
  /(?:\bfile: |(?:find|require|lackOf)Tool\(|\[(?='(?:lv|vg|pv)[a-z]{4,}'))'([\w./-]+)'(?! \|)/g

it('every external program that the agent runs is mapped to a package', () => {
  const sources = globSync(['agent/src/**/*.ts', 'shared/src/{exec,restic}/*.ts']).filter(
    (path) => !/test|fixture|conformance/.test(path),
  )

  const programs = new Set(
    sources.flatMap((path) =>
      [...readFileSync(path, 'utf8').matchAll(CALL)].map(([, name]) => name!),
    ),
  )

  expect([...programs]).toEqual(expect.arrayContaining(['cryptsetup', 'lvcreate', 'qemu-img']))
  expect([...programs].filter((name) => !PACKAGE_OF.has(name))).toEqual([])
})

it("the agent's image installs the packages of the programs that it runs, except for features documented as unsupported", () => {
  const recipe = readFileSync('deploy/image/Containerfile', 'utf8')
  const installed = /AS agent.*?apt-get install ([^&]*)/s.exec(recipe)![1]!.split(/\s+/)
  const present = [...ESSENTIAL, ...installed]
  const missing = new Set([...PACKAGE_OF.values()].filter((name) => !present.includes(name)))
  expect(missing).toEqual(new Set(Object.values(OMITTED).flat()))

  const page = readFileSync('docs/how-to/install/talos.md', 'utf8')
  for (const feature of Object.keys(OMITTED)) expect(page).toContain(`| ${feature}`)
})
