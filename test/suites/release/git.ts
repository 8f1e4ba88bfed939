/** Ties runs to commits. The runner's own two files never count as a change. */
import { execFileSync, spawnSync } from 'node:child_process'
import { RESULTS_FILE } from './results.ts'
import { STATUS_PAGE } from './status-page.ts'

const SOURCES = ['--', '.', `:!${RESULTS_FILE}`, `:!${STATUS_PAGE}`]

/** The full ID of a commit, given by any name that Git knows. */
export function resolveCommit(name: string): string {
  try {
    return git('rev-parse', '--quiet', '--verify', '--end-of-options', `${name}^{commit}`)[0]!
  } catch (cause) {
    throw new Error(`"${name}" is not a commit of this repository`, { cause })
  }
}

/** The latest commit up to `tip` that changed more than the results. */
export function sourceCommit(tip: string): string {
  return git('rev-list', '--max-count=1', tip, ...SOURCES)[0]!
}

/** The tracked files that differ from a commit. */
export function changedFiles(commit: string): string[] {
  return git('diff', '--name-only', commit, ...SOURCES)
}

/** The files that are neither tracked nor ignored. */
export function untrackedFiles(): string[] {
  return git('ls-files', '--others', '--exclude-standard', ...SOURCES)
}

/** Whether `commit` is `since` or a later commit of the current branch. */
export function isSince(commit: string, since: string): boolean {
  return isAncestor(since, commit) && isAncestor(commit, 'HEAD')
}

function isAncestor(older: string, newer: string): boolean {
  return spawnSync('git', ['merge-base', '--is-ancestor', older, newer]).status === 0
}

function git(...args: string[]): string[] {
  return execFileSync('git', args, { encoding: 'utf8' }).split('\n').filter(Boolean)
}
