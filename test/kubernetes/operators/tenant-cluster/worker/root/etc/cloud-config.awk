# Writes the files of Cluster API's cloud-config, and prints its commands.
/^-   path: / {
  path = $3
  system("mkdir -p $(dirname " path ")")
}
/^      / { print substr($0, 7) >path }
/^  - / {
  command = substr($0, 5)
  if (gsub(/^"|"$/, "", command)) gsub(/\\"/, "\"", command)
  print command
}
