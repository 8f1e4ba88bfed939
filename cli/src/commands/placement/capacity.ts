/**
 * `keelson placement capacity show`: count how many more VMs or volumes fit, and which resource
 * runs out first.
 */

import { resolve } from 'node:path'
import {
  type CapacityCount,
  type DomainCapacity,
  type Flavor,
  type FlavorCapacity,
  GetCapacityResponse,
  PlacementServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { readDocument } from '../../files/index.ts'
import { type Column, describe, type View } from '../../output/index.ts'
import { listJson } from '../../resource/index.ts'
import { defineVerb, type Flag, text } from '../../verb/index.ts'
import { FLAVOR_HELP, parseFlavor, parseVmDemand, parseVolumeDemand } from './flavor.ts'
import { expandLabelAlias } from './label.ts'

/** What is counted when nothing is asked for. */
const DEFAULTS = [
  '2cpu,4GiB,20GiB,r2',
  '4cpu,16GiB,100GiB,r2',
  '8cpu,32GiB,200GiB,r2',
  '100GiB,r2',
  '100GiB,r3',
]

/** A flavor as it is written; repeated rather than joined, because flavors have commas. */
function flavors(summary: string): Flag<readonly string[]> {
  return {
    summary,
    placeholder: 'flavor',
    required: false,
    negatable: false,
    absent: [],
    parse: (value, before) => [...before, value],
  }
}

/** `placement capacity show`. */
export const capacity = defineVerb({
  name: 'show',
  summary: 'count how many more VMs or volumes fit, and which resource runs out first',
  description:
    'Each flavor is counted separately: with all nodes up, with N+1 reserve for any node, and ' +
    `with reserve for any failure domain. ${FLAVOR_HELP}`,
  flags: {
    vm: flavors('VM flavor, such as 4cpu,16GiB,100GiB,r2; may be repeated'),
    volume: flavors('volume flavor, such as 100GiB,r3,class=fast; may be repeated'),
    flavors: text('path', 'YAML file with a list of flavors, or a mapping of names to flavors', {
      complete: 'file',
    }),
    failureDomain: text('label', 'failure domain: rack (the default), zone or a node label'),
    selector: text('selector', 'only nodes with matching labels, such as "tier=gold"', {
      short: 'l',
    }),
  },
  examples: [
    'placement capacity show',
    'placement capacity show --vm 4cpu,16GiB,100GiB,r2',
    'placement capacity show --volume 100GiB,r3,class=fast --failure-domain zone',
    'placement capacity show --flavors flavors.yaml -o json',
  ],
  async run({ flags, session }) {
    const asked: Flavor[] = [
      ...flags.vm.map(vmFlavor),
      ...flags.volume.map(volumeFlavor),
      ...(flags.flavors === undefined
        ? []
        : await readFlavors(flags.flavors, session.terminal.directory)),
    ]

    const domain = expandLabelAlias(flags.failureDomain ?? 'rack')
    if (domain === '') {
      throw usageError(
        'node failures are always counted; --failure-domain needs a wider failure domain, such as rack',
      )
    }

    const client = await session.client()
    const response = await client.call(PlacementServiceService.getCapacity, {
      flavors: asked.length > 0 ? asked : DEFAULTS.map(parseFlavor),
      failureDomain: domain,
      labelSelector: flags.selector ?? '',
    })

    await session.print(capacityView(response, (flags.failureDomain ?? 'rack').toUpperCase()))
  },
})

function vmFlavor(text: string): Flavor {
  return { name: text, demand: { $case: 'virtualMachine', value: parseVmDemand(text) } }
}

function volumeFlavor(text: string): Flavor {
  return { name: text, demand: { $case: 'volume', value: parseVolumeDemand(text) } }
}

/** A list of flavors, or a map of names and flavors. */
async function readFlavors(path: string, directory: string): Promise<Flavor[]> {
  const value = await readDocument(resolve(directory, path), path)
  if (value === null || typeof value !== 'object' || Object.keys(value).length === 0) {
    throw usageError(`${path} has no flavors in it`, FLAVOR_HELP)
  }

  return Object.entries(value).map(([key, flavor]) => {
    const at = Array.isArray(value) ? `${path}: flavor ${Number(key) + 1}` : `${path}: ${key}`
    if (typeof flavor !== 'string') throw usageError(`${at} must be a string`, FLAVOR_HELP)

    try {
      return { ...parseFlavor(flavor), name: Array.isArray(value) ? flavor : key }
    } catch (error) {
      const { details, message } = KeelsonError.from(error)
      throw usageError(`${at}: ${message}`, ...details)
    }
  })
}

function capacityView(response: GetCapacityResponse, domain: string): View {
  return {
    json: listJson('flavors', GetCapacityResponse.toJSON(response)),
    names: response.flavors.map(({ flavor }) => flavor),
    human({ paint, wide }) {
      const to = describe(paint, wide)
      to.table(flavorColumns(domain), response.flavors)
      to.line(
        `-1 NODE, -1 ${domain}: how many fit while reserving failover capacity for the loss of any one.`,
        'faint',
      )

      for (const { domains, flavor } of response.flavors) {
        if (wide || response.flavors.length === 1) {
          to.section(`${flavor} by ${domain.toLowerCase()}, counted separately:`, (inner) =>
            inner.table(domainColumns(domain), domains),
          )
        }
      }

      return to.text()
    },
  }
}

function flavorColumns(domain: string): readonly Column<FlavorCapacity>[] {
  return [
    { title: 'FLAVOR', cell: ({ flavor }) => flavor },
    { title: 'NOW', cell: ({ now }) => countText(now), right: true },
    { title: 'RUNS OUT', cell: ({ now }) => now?.bindingResource ?? '' },
    { title: '-1 NODE', cell: ({ withNodeLoss }) => countText(withNodeLoss), right: true },
    { title: `-1 ${domain}`, cell: ({ withDomainLoss }) => countText(withDomainLoss), right: true },
    { title: 'SUMMARY', cell: ({ now }) => now?.summary ?? '', wide: true },
  ]
}

function domainColumns(domain: string): readonly Column<DomainCapacity>[] {
  return [
    { title: domain, cell: (one) => one.domain },
    { title: 'FIT', cell: (one) => countText(one.capacity), right: true },
    { title: 'RUNS OUT', cell: (one) => one.capacity?.bindingResource ?? '' },
  ]
}

/** "12", or "12..14" where more than 12 are not ruled out. */
function countText(count: CapacityCount | undefined): string {
  if (!count) return ''

  const exact = count.count === count.upperBound
  return exact ? String(count.count) : `${count.count}..${count.upperBound}`
}
