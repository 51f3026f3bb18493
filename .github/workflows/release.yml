# Publishes the tagged release commit (CONTRIBUTING.md#releases). It passes actionlint, but has never run on GitHub.
# Jobs that may publish install no dependencies. After a failure, use "Re-run failed jobs", which keeps the built files.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency: release

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    outputs:
      version: ${{ steps.tag.outputs.version }}
      registry: ${{ steps.tag.outputs.registry }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: ^26.14
      - uses: azure/setup-helm@v5
      # This also checks that the names on npm are ours. Every job that publishes waits for it.
      - id: tag
        run: node scripts/release/check-tag.ts "$GITHUB_REPOSITORY" "$GITHUB_REF_NAME" >> "$GITHUB_OUTPUT"
      - run: npm ci --ignore-scripts && npm run release
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: release
          if-no-files-found: error
      - run: npm ci --ignore-scripts --prefix docs && npm run build --prefix docs
      - uses: actions/upload-pages-artifact@v5
        with:
          path: docs/dist/site
          retention-days: 30

  image-and-chart:
    needs: [test, build]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      packages: write
    env:
      VERSION: ${{ needs.build.outputs.version }}
      REGISTRY: ${{ needs.build.outputs.registry }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: tar -xzf "quorate-server-$VERSION.tar.gz"
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - uses: azure/setup-helm@v5
      # Helm reads these credentials too.
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - uses: docker/build-push-action@v7
        with:
          context: quorate-${{ env.VERSION }}
          file: quorate-${{ env.VERSION }}/cluster/Dockerfile
          platforms: linux/amd64,linux/arm64
          tags: ${{ env.REGISTRY }}/quorate:${{ env.VERSION }}
          labels: org.opencontainers.image.source=${{ github.server_url }}/${{ github.repository }}
          push: true
      - run: helm push "quorate-chart-$VERSION.tgz" "oci://$REGISTRY/charts"

  archive:
    needs: image-and-chart
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      NOTES: See the [changelog](${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}/CHANGELOG.md).
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "$NOTES" ./*

  site:
    needs: archive
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v5

  # A version on npm cannot be replaced, so it is published after everything that its pages refer to.
  packages:
    needs: site
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write # For trusted publishing and provenance. There is no npm token, because npm is ending direct publishing with tokens.
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: ^26.14
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - run: node scripts/release/publish-packages.ts --provenance
