#!/bin/sh
# Usage: create-repository.sh NAME TOKEN
# Like the hosted forges, the repository allows partial clones and fetches by object id.
set -eu
git init --quiet --bare --initial-branch main "/repositories/$1.git"
cd "/repositories/$1.git"
git config uploadpack.allowFilter true
git config uploadpack.allowAnySHA1InWant true
echo "$2" >token
