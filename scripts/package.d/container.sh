# shellcheck shell=bash disable=SC2154 # scripts/package sets root and work
# Writes the simulator's container image. Like the output of docker save, the archive is an OCI image layout that
# also has Docker's manifest.json, so old and new versions of Docker and Podman load it.

# archive OPTION… runs tar so that the result depends only on the files' names, modes and content.
archive() { tar --format=ustar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --numeric-owner --owner=0 --group=0 "$@"; }

digest() { sha256sum <"$1" | cut -d' ' -f1; }

# descriptor FILE TYPE prints the JSON members that refer to a blob.
descriptor() {
	printf '"mediaType": "application/vnd.oci.image.%s", "digest": "sha256:%s", "size": %d' \
		"$2" "$(digest "$1")" "$(stat -c %s "$1")"
}

# container ARCH BINARY
container() (
	user=65532 name=eucad-sim_${VERSION}_$1.tar
	mkdir "$work/container-$1"
	cd "$work/container-$1" || exit
	install -D "$2" usr/bin/eucad
	install -D -m 0644 "$root/LICENSE" usr/share/doc/eucad/copyright
	mkdir -m 1777 tmp
	mkdir -p data blobs/sha256
	archive -cf layer tmp usr
	archive -rf layer --owner=$user --group=$user data # a new volume that is mounted there inherits the owner
	gzip -kn layer

	created=$(date -ud "@$SOURCE_DATE_EPOCH" +%FT%TZ)
	cat >config <<-END
		{"created": "$created", "os": "linux", "architecture": "$1",
		 "config": {
		  "Entrypoint": ["eucad", "sim", "--listen", "0.0.0.0:8773", "--console", "0.0.0.0:8780", "--allow-remote"],
		  "User": "$user:$user", "Env": ["PATH=/usr/bin", "HOME=/tmp"], "WorkingDir": "/tmp",
		  "ExposedPorts": {"8773/tcp": {}, "8780/tcp": {}},
		  "Labels": {"org.opencontainers.image.version": "$VERSION", "org.opencontainers.image.licenses": "Apache-2.0"}},
		 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(digest layer)"]},
		 "history": [{"created": "$created", "created_by": "scripts/package"}]}
	END
	cat >manifest <<-END
		{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
		 "config": {$(descriptor config config.v1+json)},
		 "layers": [{$(descriptor layer.gz layer.v1.tar+gzip)}]}
	END
	cat >index.json <<-END
		{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json",
		 "manifests": [{$(descriptor manifest manifest.v1+json),
		  "annotations": {"io.containerd.image.name": "docker.io/library/eucad-sim:latest",
		   "org.opencontainers.image.ref.name": "latest"}}]}
	END
	cat >manifest.json <<-END
		[{"RepoTags": ["eucad-sim:latest"], "Config": "blobs/sha256/$(digest config)",
		  "Layers": ["blobs/sha256/$(digest layer.gz)"]}]
	END
	echo '{"imageLayoutVersion": "1.0.0"}' >oci-layout
	for blob in config manifest layer.gz; do mv $blob "blobs/sha256/$(digest $blob)"; done
	archive -cf image blobs index.json manifest.json oci-layout
	publish image "$name"
)
