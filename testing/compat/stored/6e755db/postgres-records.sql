SELECT pg_catalog.set_config('search_path', '', false);
CREATE TABLE public.seafoam_records (
    cluster text NOT NULL,
    name text NOT NULL,
    value text NOT NULL,
    written text NOT NULL
);
COPY public.seafoam_records (cluster, name, value, written) FROM stdin;
shop	claims-48	format=1 writes=4 count=2 rows=MNWLfipFGP9I674H1yLuKEzvUz2qAQAAAAAAAAAAAADwdjvqKohawFpD85Bz9ocMMu5TPaoBAAAAAAAAAAAAAA	1799148972202879/773
shop	tasks-31	format=1 writes=2 token=1799148979033808 count=1 rows=H6i9YxfUARlABmek+othRgAAAAAAAAAAcFfhmaMBAABSAAJcZ6QNAQAAANCtrJ6QipkDBnJlcG9ydAABAcjXiq2uNO6Gi62uNAEOMTI3LjAuMC4xOjk5OTkCdm3I14qtrjQAAADI14qtrjQBAMjXiq2uNAA	1799148972202879/775
shop	tasks-21	format=1 writes=1 token=1799148979073683 count=1 rows=NQMZL2GSIf8HP8EwJagc1oKLIYCjAQAACp8hgKMBAAA1AAFcZ6QNAgAAAJPlrp6QipkDETEyNy4wLjAuMTo5OTk5QHZtBAdtaWdyYXRlgIeLra40iCcA	1799148972202879/776
shop	leader	format=1 term=28786383658784 sequence=10 owner= writer=127.0.0.1:9999 member=0 leads=false transfer=false waits=0,0,4614 keys=3427 addresses=127.0.0.1:9999 note=IB8sWi4aAAAAAAAAAAAAAA host=example yields=false	1799148972202879/777
shop	claims-30	format=1 writes=2 count=1 rows=3hs6phsML8Op994nXWzHthjuUz2qAQAAAAAAAAAAAAA	1799148972202879/737
shop	claims-41	format=1 writes=2 count=1 rows=qSXcEVdHvVlIj0U02tIOSCXuUz2qAQAAAAAAAAAAAAA	1799148972202879/739
shop	claims-46	format=1 writes=2 count=1 rows=rnsZYYPhIYvqbKuUxml1CEjuUz2qAQAAAAAAAAAAAAA	1799148972202879/743
shop	claims-62	format=1 writes=2 count=1 rows=/kTOIg9cujU3+lLhapKtoFPuUz2qAQAAAAAAAAAAAAA	1799148972202879/745
shop	claims-11	format=1 writes=2 count=1 rows=i17I2vuCm8wcb7+PAhniiWTuUz2qAQAAAAAAAAAAAAA	1799148972202879/747
shop	claims-58	format=1 writes=2 count=1 rows=elIKbs+iFPhMcHpTxX6ZlHDuUz2qAQAAAAAAAAAAAAA	1799148972202879/749
shop	claims-03	format=1 writes=2 count=1 rows=gwroIokt3yYvo+3OL0IUZHjuUz2qAQAAAAAAAAAAAAA	1799148972202879/751
shop	claims-23	format=1 writes=2 count=1 rows=F3EMUh4cGazYIYTqU+wBlYvuUz2qAQAAAAAAAAAAAAA	1799148972202879/753
shop	claims-39	format=1 writes=2 count=1 rows=5+ieJ2404gRW1tW6udjzk5TuUz2qAQAAAAAAAAAAAAA	1799148972202879/755
shop	claims-12	format=1 writes=2 count=1 rows=DFXDN6BUfDTDb1pB3pSBPqbuUz2qAQAAAAAAAAAAAAA	1799148972202879/757
shop	claims-33	format=1 writes=2 count=1 rows=oRUjM9PoHQjP2dafUosMEsHuUz2qAQAAAAAAAAAAAAA	1799148972202879/759
shop	claims-16	format=1 writes=4 count=2 rows=kAKIKTs5G37chdNSjtgFUubuUz2qAQAAAAAAAAAAAADQu+OAdmYVmB603TWpyHNe/+1TPaoBAAAAAAAAAAAAAA	1799148972202879/763
shop	claims-02	format=1 writes=2 count=1 rows=QrS9b8USPWR/Mc7HeSf/ZfnuUz2qAQAAAAAAAAAAAAA	1799148972202879/765
shop	claims-40	format=1 writes=2 count=1 rows=KMkumbtgx/sDTfmiy0vatxHvUz2qAQAAAAAAAAAAAAA	1799148972202879/767
shop	claims-35	format=1 writes=2 count=1 rows=Y/hPlMT4DKq9PsTGXW8uOxrvUz2qAQAAAAAAAAAAAAA	1799148972202879/769
shop	claims-44	format=1 writes=4 count=2 rows=bMVqk6C8SA3Ek2jxrzvUyjHvUz2qAQAAAAAAAAAAAADsl2n9tIPgGnYipqM9eAR10u5TPaoBAAAAAAAAAAAAAA	1799148972202879/771
\.
ALTER TABLE ONLY public.seafoam_records
    ADD CONSTRAINT seafoam_records_pkey PRIMARY KEY (cluster, name);
