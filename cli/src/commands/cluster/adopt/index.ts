/**
 * `keelson cluster import`: report which resources of a Cozystack cluster Keelson can take over,
 * and how.
 */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { writeFileDurably } from '@keelson/shared/exec'
import { usageError } from '../../../errors/index.ts'
import { createKubectl } from '../../../kubectl/index.ts'
import { type Column, renderTable, toYaml } from '../../../output/index.ts'
import { defineVerb, required, text, toggle } from '../../../verb/index.ts'
import { readCozystack } from './kubectl.ts'
import { type AdoptionVerdict, planAdoption } from './plan.ts'

const COLUMNS: readonly Column<AdoptionVerdict>[] = [
  { title: 'KIND', cell: ({ kind }) => kind },
  { title: 'NAMESPACE', cell: ({ namespace }) => namespace },
  { title: 'NAME', cell: ({ name }) => name },
  {
    title: 'OUTCOME',
    cell: ({ outcome }) => outcome,
    tone: (outcome) => (outcome === 'copy' ? 'warning' : 'plain'),
  },
  { title: 'MESSAGE', cell: ({ message }) => message },
]

const FILES = { suspend: 'suspend.sh', tenants: 'tenants.yaml', back: 'back.sh' } as const

/** `cluster import`. */
export const adopt = defineVerb({
  name: 'import',
  summary: 'migrate tenants from Cozystack',
  description:
    'Reads the cluster with kubectl, without changing it. Tenants and quotas migrate without a ' +
    "restart; VMs and apps keep running. --output-dir gets the migration files. Deleting Cozystack's " +
    'APIService is the cutover; back.sh reverts the steps before it.',
  flags: {
    kubeconfig: required(text('file', 'kubeconfig of the Cozystack cluster', { complete: 'file' })),
    outputDir: text('directory', 'directory to write the migration files to', { complete: 'file' }),
    dryRun: toggle('only list the objects found and how each would be migrated'),
  },
  examples: [
    'cluster import --kubeconfig cozystack.yaml --dry-run',
    'cluster import --kubeconfig cozystack.yaml --output-dir switch-over',
  ],
  async run({ flags: { dryRun, kubeconfig, outputDir }, session }) {
    if (!dryRun && outputDir === undefined) {
      throw usageError('specify --output-dir DIRECTORY or --dry-run')
    }

    const verdicts = planAdoption(await readCozystack(createKubectl(kubeconfig, session.terminal)))
    const isWritten = !dryRun && outputDir !== undefined
    if (isWritten) await writeFiles(outputDir, verdicts)

    const shown = verdicts.map(({ object: _, ...verdict }) => verdict)
    await session.print({
      json: { items: shown },
      names: verdicts.map(({ kind, name, namespace }) => `${kind}/${namespace}/${name}`),
      human: (style) =>
        `${renderTable(COLUMNS, verdicts, style)}${isWritten ? stepsIn(outputDir, kubeconfig) : ''}`,
    })
  },
})

async function writeFiles(directory: string, verdicts: readonly AdoptionVerdict[]): Promise<void> {
  const tenants = verdicts.filter(({ object }) => object)
  await mkdir(directory, { recursive: true })

  const write = (file: string, content: string) => writeFileDurably(join(directory, file), content)
  await write(FILES.suspend, scriptOf(tenants, true))
  await write(FILES.back, scriptOf(tenants, false))

  const texts = await Promise.all(tenants.map(({ object }) => toYaml(object)))
  await write(FILES.tenants, texts.join('---\n'))
}

/** Has Flux leave the releases of tenants alone, or keep them again; nothing else changes. */
function scriptOf(tenants: readonly AdoptionVerdict[], suspend: boolean): string {
  const patch = JSON.stringify({ spec: { suspend } })
  const lines = tenants.map(
    ({ name, namespace }) =>
      `kubectl patch helmrelease tenant-${name} -n ${namespace} --type merge --patch '${patch}'`,
  )

  return ['#!/bin/sh', 'set -e', ...lines, ''].join('\n')
}

function stepsIn(directory: string, kubeconfig: string): string {
  const path = (file: string) => join(directory, file)
  return [
    '',
    "To cut over, once Keelson's Kubernetes layer is running:",
    `  export KUBECONFIG=${kubeconfig}`,
    `  sh ${path(FILES.suspend)}    # to roll back up to this step: sh ${path(FILES.back)}`,
    '  kubectl delete apiservice v1alpha1.apps.cozystack.io',
    `  kubectl apply -f ${path(FILES.tenants)}`,
    '',
  ].join('\n')
}
