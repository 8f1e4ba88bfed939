/** A command's noun as it reads in help: "a volume", "an image", "a VM". */
export function withArticle(noun: string): string {
  const name = noun === 'vm' ? 'VM' : noun.replaceAll('-', ' ')
  return `${/^[aeiou]/.test(name) ? 'an' : 'a'} ${name}`
}
