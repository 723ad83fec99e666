# Pushing a tag such as v0.3.0 creates a release with packages for x86-64 and arm64. If the repository has the variable
# IMAGE (an image name, including its registry) and the secrets IMAGE_USER and IMAGE_PASSWORD, the workflow also pushes
# an image for both architectures.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  package:
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, architecture: amd64}
          - {runner: ubuntu-24.04-arm, architecture: arm64}
    runs-on: ${{ matrix.runner }}
    # Build on the oldest supported Debian: a binary runs only where the C library is at least as new.
    container: rust:1.95-bookworm
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - name: Check that the tag matches the program's version
        run: grep -qx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Make the packages
        run: |
          git config --global --add safe.directory "$PWD"
          cluster-scripts/package
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.architecture }}
          path: dist
          if-no-files-found: error

  release:
    needs: package
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: dist
          merge-multiple: true
      - name: Release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          (cd dist && sha256sum -- * >SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "$GITHUB_REF_NAME" --notes 'See CHANGELOG.md.' dist/*
      - uses: docker/setup-qemu-action@v3
        if: vars.IMAGE != ''
      - uses: docker/setup-buildx-action@v3
        if: vars.IMAGE != ''
      - name: Image
        if: vars.IMAGE != ''
        env:
          IMAGE: ${{ vars.IMAGE }}
          USER_NAME: ${{ secrets.IMAGE_USER }}
          PASSWORD: ${{ secrets.IMAGE_PASSWORD }}
        run: |
          docker login "${IMAGE%%/*}" --username "$USER_NAME" --password-stdin <<<"$PASSWORD"
          docker buildx build --platform linux/amd64,linux/arm64 --file cluster-scripts/deploy/Dockerfile \
              --build-arg PROGRAM=package --tag "$IMAGE:${GITHUB_REF_NAME#v}" --push .
