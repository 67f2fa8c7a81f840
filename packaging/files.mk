# Packages and recipes, below packages/ of the build directory; made from the archive of a release, as others
# would make them. The templates of this folder are filled in by configure (m4/onward_packages.m4).
EXTRA_DIST += packaging/rpmlintrc packaging/debian packaging/easybuild packaging/spack \
	packaging/conda/conda_build_config.yaml pyproject.toml packaging/pip/build packaging/pip/hook.py packaging/pip/portable.py
modulefilesdir = $(pkgdatadir)/modulefiles/onward
modulefiles_DATA = packaging/modulefiles/$(PACKAGE_VERSION)

deb: dist packaging/debian/changelog packaging/debian/control
	rm -rf packages/deb && $(MKDIR_P) packages/deb
	tar -C packages/deb -xJf $(distdir).tar.xz
	cp -R packages/deb/$(distdir)/packaging/debian packages/deb/$(distdir)
	cp packaging/debian/changelog packaging/debian/control packages/deb/$(distdir)/debian
	cd packages/deb/$(distdir) && rm debian/*.in && cp LICENSE debian/copyright && \
		dpkg-buildpackage -b -us -uc
	lintian --fail-on error packages/deb/*.changes

# Where rpm is not what the system is made of, it cannot know what is installed.
rpm: dist packaging/onward.spec
	rm -rf packages/rpm && $(MKDIR_P) packages/rpm
	rpmbuild -bb `rpm --query rpm >/dev/null 2>&1 || echo --nodeps` --define '_topdir $(abs_builddir)/packages/rpm/build' \
		--define '_sourcedir $(abs_builddir)' --define '_rpmdir $(abs_builddir)/packages/rpm' \
		--define '_rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm' packaging/onward.spec
	rm -rf packages/rpm/build
	cp $(srcdir)/packaging/rpmlintrc packages/rpm
	! command -v rpmlint >/dev/null || rpmlint --rpmlintrc packages/rpm/rpmlintrc packages/rpm

# Recipes for Spack, EasyBuild and Apptainer, with the checksum of the archive.
recipes: dist packaging/onward.def packaging/easybuild/onward.eb packaging/spack/package.py
	rm -rf packages/recipes && $(MKDIR_P) packages/recipes/spack_repo/onward/packages/onward
	cp $(distdir).tar.xz packaging/onward.def packages/recipes
	sum=`sha256sum $(distdir).tar.xz | cut -d' ' -f1` && \
	sed "s/@SHA256@/$$sum/" packaging/easybuild/onward.eb >packages/recipes/$(distdir)-foss-2025b.eb && \
	sed "s/@SHA256@/$$sum/" packaging/spack/package.py >packages/recipes/spack_repo/onward/packages/onward/package.py
	printf 'repo:\n  namespace: onward\n  api: v2.0\n' >packages/recipes/spack_repo/onward/repo.yaml

# A wheel that needs nothing. pip builds onward anew for it, with the compiler and the libraries of conda-forge.
wheel:
	$(srcdir)/packaging/pip/build packages

# A channel with the package for conda. conda-forge's own pins choose the compiler and the libraries.
conda_tools = packages/conda-tools
conda: dist packaging/conda/recipe.yaml
	test -x $(conda_tools)/bin/rattler-build || micromamba create -y -q -p '$(abs_builddir)/$(conda_tools)' \
		--override-channels -c conda-forge rattler-build conda-forge-pinning
	rm -rf packages/conda packages/conda-recipe && $(MKDIR_P) packages/conda-recipe
	cp $(distdir).tar.xz $(srcdir)/packaging/conda/conda_build_config.yaml packages/conda-recipe
	sed "s/@SHA256@/`sha256sum $(distdir).tar.xz | cut -d' ' -f1`/" packaging/conda/recipe.yaml >packages/conda-recipe/recipe.yaml
	PATH='$(abs_builddir)/$(conda_tools)/bin':$$PATH MAKEFLAGS= rattler-build build --recipe packages/conda-recipe \
		--variant-config $(conda_tools)/conda_build_config.yaml \
		--variant-config packages/conda-recipe/conda_build_config.yaml --output-dir packages/conda

# Each way to install without root, by a user without rights. That takes a quarter of an hour.
WAYS = lacking module pip git wheel conda
check-install:
	for way in $(WAYS); do case $$way in wheel | conda) $(MAKE) $$way || exit ;; esac; done
	$(srcdir)/tests/packages/ways '$(abs_builddir)/packages' $(WAYS)

# The packages in a root directory of their own, as root.
check-packages:
	$(srcdir)/tests/packages/check packages
.PHONY: deb rpm recipes wheel conda check-install check-packages
